package model

// A reason is a word in CamelCase that says why something is as it is. Programs decide by reasons, and
// messages are for people. A later release may add reasons.

// Reasons for which a pod of a unit can't start.
const (
	// ReasonSecretMissing: the Secret of a function does not exist. The pod starts once it does.
	ReasonSecretMissing = "SecretMissing"
	// ReasonPullSecretSuspected: the image of a function with a pull secret can't be pulled. The Secret may
	// be missing, or the name of the image may be wrong.
	ReasonPullSecretSuspected = "PullSecretSuspected"
	ReasonImagePullFailed     = "ImagePullFailed"
	// ReasonPodsRefused: a quota or a pod policy refuses the pods.
	ReasonPodsRefused    = "PodsRefused"
	ReasonUnschedulable  = "Unschedulable"
	ReasonScaledToZero   = "ScaledToZero"
	ReasonMachineLost    = "MachineLost"
	ReasonOutOfMemory    = "OutOfMemory"
	ReasonContainerFails = "ContainerFails"
	ReasonNeverReady     = "NeverReady"
	// ReasonTerminating: somebody else has deleted the unit in Kubernetes.
	ReasonTerminating = "Terminating"
)

// Other reasons of units. ReasonNoVolume and ReasonAwaitingCopies are also among them.
const (
	ReasonWaitingForCluster = "WaitingForCluster"
	// ReasonAwaitingAccess: the data grid can't start without access to the cluster's Kubernetes.
	ReasonAwaitingAccess = "AwaitingAccess"
	// ReasonAwaitingFunctions: the data grid starts when the functions are ready.
	ReasonAwaitingFunctions = "AwaitingFunctions"
	ReasonRecreating        = "Recreating"
	ReasonProtecting        = "Protecting"
	ReasonAwaitingVolume    = "AwaitingVolume"
	ReasonAwaitingDataGrid  = "AwaitingDataGrid"
	// ReasonVolumeUnusable: the cluster has volumes, but the data grid can't use this one.
	ReasonVolumeUnusable = "VolumeUnusable"
	// ReasonShardDamaged: the data grid refuses the files of a shard, so only a restore helps.
	ReasonShardDamaged   = "ShardDamaged"
	ReasonLoadingModules = "LoadingModules"
	ReasonModuleFailed   = "ModuleFailed"
	// ReasonNotVerified: no check has shown that the data grid writes to disk, or has loaded its modules.
	ReasonNotVerified = "NotVerified"
	// ReasonRefused: the cluster has refused the unit, or a change to it.
	ReasonRefused = "Refused"
	// ReasonHandedOver: the unit's successor has taken over the volume.
	ReasonHandedOver = "HandedOver"
	// ReasonWindowClosed: the change of the unit was revoked, because the window of its cluster closed first.
	ReasonWindowClosed = "WindowClosed"
	// ReasonObjectsCarried: the unit is being deleted, because other data grids have all its objects.
	ReasonObjectsCarried = "ObjectsCarried"
)

// Reasons of errors. Most errors have only a Code.
const (
	// ReasonNoSuchPath: the server has no such route. It may run the previous release.
	ReasonNoSuchPath = "NoSuchPath"
	// ReasonNoSuchCluster: the cluster that the request names does not exist.
	ReasonNoSuchCluster = "NoSuchCluster"
	// ReasonHasDeployments: a package with deployments can be deleted only with cascade.
	ReasonHasDeployments = "HasDeployments"
	// ReasonPreviewChanged: the state is no longer the one that the request's dry run has seen.
	ReasonPreviewChanged = "PreviewChanged"
	// ReasonNamedAsTarget: deployments name the cluster in target_envs. Error.Subjects lists the first of them.
	ReasonNamedAsTarget = "NamedAsTarget"
	// ReasonWrongEncoding: the input is not text in the expected encoding.
	ReasonWrongEncoding = "WrongEncoding"
	// ReasonMergeRuns: the changes are still being merged into a backup, so the request must be repeated.
	ReasonMergeRuns = "MergeRuns"
	// ReasonChooseCluster: the request needs the parameter cluster, or another value of it.
	ReasonChooseCluster = "ChooseCluster"
	// ReasonVersionExists: the version has, or had, other content.
	ReasonVersionExists = "VersionExists"
	// ReasonNotPassed: the sources of a promotion are no evidence that the version works.
	ReasonNotPassed = "NotPassed"
	// ReasonProtected: the request concerns a protected deployment, and its sender is no releaser.
	ReasonProtected = "Protected"
	// ReasonUnprotectedUnits: a cluster can't be protected, because deployments that are not protected have units there.
	ReasonUnprotectedUnits = "UnprotectedUnits"
	// ReasonMistake: the request has a Mistake that it does not allow. Error.Subjects lists the reasons that would allow it.
	ReasonMistake = "Mistake"
)

// ReasonDeleted is the reason of a deployment's last event.
const ReasonDeleted = "DeploymentDeleted"

// ReasonStartedEmpty is the reason of the event about a data grid's first start after its site was replaced, or its
// volume has lost its files.
const ReasonStartedEmpty = "DataGridStartedEmpty"

// NoAccessText says that a node can't reach a cluster's Kubernetes.
const NoAccessText = "there is no access to the cluster's Kubernetes, see oprc-pm clusters access"
