package model

// The allowed values of the enums. These lists must not be modified.
var (
	accessModifiers   = []string{string(AccessPublic), string(AccessInternal), string(AccessPrivate)}
	functionTypes     = []string{string(FunctionBuiltin), string(FunctionCustom), string(FunctionMacro), string(FunctionLogical), string(FunctionWASM)}
	consistencyModels = []string{string(ConsistencyNone), string(ConsistencyReadYourWrite), string(ConsistencyBoundedStaleness), string(ConsistencyStrong)}
	labelOperators    = []string{string(LabelIn), string(LabelNotIn), string(LabelExists), string(LabelDoesNotExist)}
	rolloutStrategies = []string{string(RolloutParallel), string(RolloutWaves)}
	failureActions    = []string{string(OnFailurePause), string(OnFailureRollback), string(OnFailureContinue)}
	clusterProtocols  = []string{string(ProtocolHTTP), string(ProtocolGRPC)}
	clusterAuthTypes  = []string{string(ClusterAuthNone), string(ClusterAuthBearer), string(ClusterAuthBasic), string(ClusterAuthCertificate)}
	volumeSyncs       = []string{string(SyncAlways), string(SyncPeriodic)}
)

func (AccessModifier) allowed() []string       { return accessModifiers }
func (FunctionType) allowed() []string         { return functionTypes }
func (ConsistencyModel) allowed() []string     { return consistencyModels }
func (LabelOperator) allowed() []string        { return labelOperators }
func (RolloutStrategy) allowed() []string      { return rolloutStrategies }
func (RolloutFailureAction) allowed() []string { return failureActions }
func (ClusterProtocol) allowed() []string      { return clusterProtocols }
func (ClusterAuthType) allowed() []string      { return clusterAuthTypes }
func (VolumeSync) allowed() []string           { return volumeSyncs }

// The platform's configurations write Bearer, None, HTTP.

func (ClusterProtocol) anyCase() {}
func (ClusterAuthType) anyCase() {}
