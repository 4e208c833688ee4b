// What the API answers, as far as the console reads it. openapi.yaml describes all of it.

export type State = "running" | "moving" | "degraded" | "down" | "unconfirmed";

/** A deployment as one line of a list. */
export interface Summary {
  key: string;
  state: State;
  why?: string;
  package_name: string;
  class_key: string;
  /** Its pin, if it has one. */
  package_version?: string;
  protected?: boolean;
  clusters: string[];
  sites?: SiteCounts;
  revision?: number;
  group?: string;
  /** The revision whose functions it keeps after a rollback. */
  pinned_to?: number;
  /** It is set while an automatic rollback needs attention. */
  rolled_back?: { revision: number; cause: string };
  /** It should leave a cluster, and no other one fits. */
  stranded?: boolean;
  /** Its rollout waits for a user. The state is then degraded, but nothing has failed. */
  awaits_approval?: boolean;
  /** The state is degraded only because a user has paused the rollout. */
  paused?: boolean;
  since?: string;
  resource_version: number;
}

/** The deployments of a package that are released as one. */
export interface Group {
  name: string;
  members: string[];
}

export type SiteState = "running" | "offline" | "failing" | "held" | "changing" | "waiting";

/** The state of a deployment that runs everywhere. */
export interface SiteCounts extends Partial<Record<SiteState, number>> {
  total: number;
  running: number;
  queued?: number;
  /** The sites that answer, are not failing, and run any revision. */
  serving?: number;
  worst?: { cluster: string; state: SiteState; why: string }[];
}

export interface Condition {
  type: string;
  status: "True" | "False" | "Unknown";
  reason: string;
  message?: string;
  last_transition_time: string;
}

export interface Deployment {
  key: string;
  package_name: string;
  class_key: string;
  /** Absent for the default project. */
  project?: string;
  protected?: boolean;
  resource_version: number;
  generation: number;
  created_at?: string;
  updated_at?: string;
  deletion_requested_at?: string;
  conditions?: Condition[];
  volume_claim?: string;
  backup?: { enabled?: boolean; interval?: string; keep?: number };
  backup_status?: { at?: string; objects: number; size: number; clusters: number; missing?: number; by_default?: boolean };
  nfr_requirements?: { min_throughput_rps?: number | null };
  env_overrides?: object;
  replicas?: { min?: number; max?: number; target?: number };
  functions?: { function_key: string; provision_config?: Scale | null }[] | null;
  status?: { object_places?: number; sites?: SiteCounts };
  odgm?: { partition_count?: number | null };
  rollout?: { group?: string; paused?: boolean; return_to?: number; pinned_class?: object; withdrawn?: boolean };
  rollout_status?: { group?: string; members?: string[]; phase: string; reason?: string; cause?: string; return?: boolean; revision: number; updated: number; total: number; message?: string; behind?: string[]; missed?: string[]; backup_failed?: string[]; unprepared?: string[]; excused?: string[] };
  placed_on?: { cluster: string; for?: string }[];
  avoided_clusters?: { cluster: string; reason: string; message?: string; since: string }[];
}

/** How many replicas a function asks for. */
export interface Scale {
  min_scale?: number | null;
  max_scale?: number | null;
}

export interface Unit {
  id: string;
  deployment_key: string;
  cluster: string;
  phase: "PENDING" | "DEPLOYING" | "RUNNING" | "DOWN" | "DELETING";
  revision?: number;
  /** The revision that serves until an admitted change has begun. */
  old_revision?: number;
  message?: string;
  last_error?: string;
  backup_failure?: string;
  /** A recovery of its lost objects runs. */
  recovering?: boolean;
  attempts?: number;
  verdict?: { level: "Well" | "Changing" | "Warning" | "Failing"; reason?: string; message?: string; next?: string };
  volume?: { request?: { sync?: string } };
  served?: boolean;
  stateful?: boolean;
  /** What the guard of its volume has reported. */
  disk?: { sync?: string; full?: "now" | "earlier" };
  next_retry_at?: string;
  last_transition_time: string;
}

/** The figures of a site. */
export interface Vitals {
  at: string;
  disk?: { used_bytes: number; free_bytes: number };
  disk_low?: boolean;
  clock_ahead_seconds: number;
  evicted_for?: string;
  attention?: string;
}

/** What a listing says about an object. */
export interface ObjectSummary {
  id: string;
  collection: string;
  partition: number;
  entry_count: number;
  version: number;
}

export interface ObjectPage {
  objects: ObjectSummary[];
  next_cursor?: string;
  collections: { name: string; partitions: number }[];
}

/** An object, as as_text=true gives it. */
export interface StoredObject {
  /** Absent for the first collection. */
  collection?: string;
  text?: Record<string, string>;
  base64?: Record<string, string>;
  crdt_maps?: Record<string, string>;
  /** Only a module can use this id. */
  exact_id?: boolean;
  /** The id was deleted, and has entries again. */
  hidden?: boolean;
  /** The calls, by the method or the entry's key, and then by the event. */
  triggers?: Partial<Record<"func_trigger" | "data_trigger", Record<string, Record<string, TriggerTarget[]>>>>;
}

export interface TriggerTarget {
  cls_id: string;
  partition_id?: number;
  object_id?: string;
  fn_id: string;
  req_options?: Record<string, string>;
}

/** The author of a change, if known. */
export interface ChangedBy {
  by?: string;
  by_name?: string;
}

/** What a deployment once asked for. */
export interface Revision extends ChangedBy {
  revision: number;
  created_at: string;
  good_since?: string;
  provisional?: boolean;
  rejected?: { at: string; cause?: string };
  /** Set if it is a part of a group's revision. withdrawn means that this one lacks the deployment. */
  group?: { name: string; since: number };
  withdrawn?: boolean;
  cause?: string;
  changed?: string;
  deployment?: { env_overrides?: object; functions?: { provision_config?: { container_image?: string | null; wasm_module_url?: string | null } | null }[] | null };
  request_id?: string;
}

/** The user's identity and permissions. */
export interface Session {
  principal: string;
  role: string;
  /** The user signed in with this browser. */
  signed_in?: boolean;
  /** The user's projects; absent if the user has a role in all projects. */
  projects?: string[];
  /** The role that the user lacks, by kind of change. */
  needs: Record<string, string>;
  /** The same for single projects, and under * for any other one. */
  needs_in?: Record<string, Record<string, string>>;
}

/** Where a deployment belongs, and why; also what would become of it. */
export interface Plan {
  id: string;
  /** The other members of a group, which a rollback takes along. */
  others?: Plan[];
  notice?: string;
  restores?: Deployment;
  revision?: number;
  /** The clusters that are in no wave, each entry with its reason. */
  held?: string[];
  waits?: string;
  /** What can be done about a change that waits. */
  ways?: string[];
  /** No cluster changes until a user resumes the rollout. */
  paused?: boolean;
  changes?: { action: string; cluster: string; reason?: string; holds_objects?: boolean; under_way?: boolean }[] | null;
  waves?: { clusters: string[]; canary?: boolean; offline?: boolean }[];
  reason?: string;
  message?: string;
  shortfall?: string;
  placed_on?: { cluster: string; for?: string }[] | null;
  verdicts?: { cluster: string; selected: boolean; reasons: string[] | null }[] | null;
}

export interface Cluster {
  name: string;
  health: {
    status: string;
    reason?: string;
    message?: string;
    since?: string;
    node_count?: number | null;
    ready_nodes?: number | null;
    crm_version?: string | null;
    cluster_name?: string;
    last_seen?: string;
    circuit?: string;
    /** since is absent if no agent has ever connected. */
    agent?: { connected: boolean; since?: string; version?: string; revoked?: boolean };
    /** What a site needs its uplink for when it starts. It is absent if that is unknown. */
    offline_start?: { obstacles?: unknown[]; units?: number };
    vitals?: Vitals;
    trouble?: { state: string; why: string };
    availability?: number | null;
    /** cpu and memory are the shares in use, from 0 to 1. */
    load?: { cpu?: number; memory?: number; units?: number; capacity?: number };
  };
  base_url?: string;
  protocol?: string;
  environments?: string[];
  weight?: number;
  managed_by?: string;
  resource_version?: number;
  labels?: Record<string, string>;
  /** next_window is absent if the cluster is frozen, and lacks opens while the window is open. */
  window?: string;
  previous_window?: string;
  next_window?: { opens?: string; closes?: string };
  cordoned?: boolean;
  draining?: boolean;
  units: number;
  capacity?: number;
}

/** A resource with everything that runs for it. */
export interface ResourceNode {
  kind: string;
  name?: string;
  /** A State, or for a cluster its health in lower case. */
  state?: string;
  why?: string;
  detail?: string;
  since?: string;
  /** The pods of a function, if the request asked for them and its Kubernetes answered. */
  replicas?: { ready: number; desired: number } | undefined;
  /** The verdict on the degraded unit is a Warning. */
  warns?: boolean;
  /** The function is a module. */
  in_data_grid?: boolean;
  /** It needs attention, or a node below it does. */
  broken?: boolean;
  rollout?: ResourceRollout;
  /** The worst first; omitted counts those that are left out. */
  children?: ResourceNode[];
  omitted?: number;
}

export type Stage = "new" | "soaking" | "failed" | "moving" | "next" | "old" | "empty" | "behind";

export interface ResourceRollout {
  group?: string;
  members?: string[];
  revision: number;
  phase: string;
  reason?: string;
  message?: string;
  /** wave counts the waves that are still to start, from 1. */
  steps: { cluster: string; stage: Stage; wave?: number; canary?: boolean }[];
}

/** The figures of the last hour, and the nodes that could not be asked for theirs. */
export interface Trends {
  minutes: TrendMinute[];
  missing?: string[];
  /** The one node that is counted, if the nodes share an etcd. */
  only?: string;
}

/** A figure is absent if no node knows it. */
export interface TrendMinute {
  at: string;
  units_running?: number;
  changes_per_second?: number;
  latency_ms?: number;
  crm_calls_per_second?: number;
  edits?: number;
  partial?: boolean;
}

/** The clusters to which a drain would move deployments. */
export interface DrainPlan {
  moves: { deployment: string; to: string[]; stays?: string; stops?: boolean }[];
  omitted: number;
}

/** What is wrong in a text that was sent, or has no effect. */
export interface Problem {
  path: string;
  message: string;
  line?: number;
  /** The input is valid, but probably a mistake. */
  mistake?: boolean;
}

export interface AppliedThing {
  kind: "cluster" | "package" | "deployment" | "runtime-state";
  name: string;
  outcome: "created" | "updated" | "unchanged";
  line?: number;
  diff: string;
  /** Its generation after the write. */
  generation?: number;
  plan?: Plan;
  others?: Plan[];
  omitted?: number;
  effects?: ClusterEffects;
}

/** What a write to a cluster causes. */
export interface ClusterEffects {
  comes?: string[];
  leaves?: { deployment: string }[];
}

/** What a text does, or did. */
export interface Applied {
  stored: boolean;
  things: AppliedThing[];
  problems: Problem[];
}

/** What came of a change on a simulated copy of the platform. */
export interface Rehearsal {
  steps: {
    step: string;
    seconds: number;
    rested: boolean;
    units: { deployment: string; action: string; cluster: string; from?: string; reason?: string }[];
    objects_lost: { deployment: string; cluster: string; reason: string }[];
    brake: "off" | "on" | "released";
  }[];
  short: { deployment: string; running: number; wanted: number; reason?: string; before?: boolean }[];
  unfinished: { deployment: string; reason: string; message?: string; before?: boolean }[];
  harm: boolean;
}

export interface PlatformEvent extends ChangedBy {
  sequence: number;
  at: string;
  type: "Normal" | "Warning" | "Alarm";
  kind: string;
  name: string;
  reason: string;
  message?: string;
  cluster?: string;
  unit?: string;
  /** It replaces cluster if the event happened in several. */
  clusters?: string[];
  /** Each member of this group has such an event, with the same time. */
  group?: string;
}

export interface Package {
  name: string;
  version?: string | null;
  disabled?: boolean;
  resource_version: number;
  generation: number;
  metadata?: { author?: string | null; description?: string | null; tags?: string[] | null };
  classes?: { key: string; description?: string | null; function_bindings?: { name: string; function_key: string }[] }[];
  /** Absent for the default project. */
  project?: string;
  functions?: { key: string; function_type?: string; provision_config?: (Scale & { container_image?: string; wasm_module_url?: string }) | null; secrets?: string[]; pull_secrets?: string[] }[];
  dependencies?: string[];
  updated_at?: string;
}

/** A package as one line of a list. */
export interface PackageSummary {
  name: string;
  version?: string | null;
  disabled?: boolean;
  classes: string[];
  dependencies: string[];
  /** How many there are of it. */
  deployments?: number;
  updated_at?: string;
}

/** A stored version of a package, and where it is used. */
export interface PackageVersion extends ChangedBy {
  version: string;
  created_at: string;
  latest: boolean;
  pinned_by: string[];
  rolled_back_in: string[];
  /** clusters run it, of the total that have units of the package. offline counts those of them that don't answer. */
  runs_in: { environment: string; clusters: number; total: number; offline: number }[];
}

/** What a promotion does. */
export interface Promotion {
  version: string;
  deployments: { key: string; previous_version: string; changed: boolean; paused?: boolean; ends_rollback?: number; restored_fields?: string[]; plan: Plan }[];
  warnings?: string[];
}

/** What a deletion would lead to. */
export interface DeletionPlan {
  /** The deployments that are deleted too; omitted counts the unnamed ones. */
  deployments: string[];
  omitted: number;
  units: number;
  clusters: string[];
  claims?: string[];
  offline?: string[];
  publications?: string[];
  message?: string;
}

export interface Server {
  id: string;
  name: string;
  version?: string;
  role: string;
  voter: boolean;
  alive: boolean;
  healthy: boolean;
  last_contact_ms: number;
  lag: number;
  reason?: string;
}

/** How the leader sees the servers of the control plane. */
export interface ControlPlane {
  healthy: boolean;
  failure_tolerance: number;
  voters: number;
  leader: string;
  servers: Server[];
  problems?: string[];
  warnings?: string[];
}

/** What concerns the platform as a whole. */
export interface Platform {
  failover: { braked: boolean; since?: string; message?: string };
  backup: {
    scheduled: boolean;
    /** Where backups go; none: no backup can be made. */
    destinations?: string[];
    /** Tells the backups of this control plane from others at the same place. */
    cluster_id?: string;
    running?: RunningBackup;
    newest_at?: string;
    newest_bytes?: number;
    next_at?: string;
    last_error?: string;
    failing_since?: string;
  };
}

/** The backup that the node which answered is making. */
export interface RunningBackup {
  since: string;
  destination: string;
  step: "reads" | "writes" | "checks";
  done: number;
  /** 0: not known yet. */
  size: number;
}

export interface StoredBackup {
  name: string;
  destination: string;
  created_at: string;
  size: number;
  cluster_id?: string;
}

/** One change of a watch stream. */
export interface Change {
  index: number;
  type: "put" | "delete";
  kind: string;
  key: string;
  document: unknown;
}

export interface ObjectBackup {
  id: string;
  cluster: string;
  created_at: string;
  objects: number;
  size: number;
  requested?: boolean;
  /** The revision that was about to change the cluster. */
  before?: number;
  replaced?: boolean;
  rescued?: boolean;
  merged?: boolean;
  changes_until?: string;
  left?: boolean;
  pinned?: boolean;
  damaged?: boolean;
  /** It is set if the site's next volume lacked some of its objects. */
  loss?: { until: string; known_from: string; closed?: boolean; lacking?: number; lacking_ids?: string[]; conflicts?: number; examples?: { id: string; key: string; lost: string; present?: string }[] };
}

export interface ObjectRestore {
  /** Absent in the answer to a dry run, unless that restore runs already. */
  id?: string;
  deployment: string;
  cluster: string;
  backup: ObjectBackup;
  claim: string;
  replaces?: string;
  deletes?: { saved_as?: string };
  /** A mend has a backup only if it restores one of its losses. */
  mends?: boolean;
  losses?: ObjectBackup[];
  ended_at?: string;
  step: "Mending" | "Filling" | "Switching" | "Saving" | "Done" | "Canceling" | "Canceled";
  message?: string;
  objects?: number;
  stuck?: boolean;
  saved_as?: string;
  requested_at: string;
}

/** A named file of objects, with the sites that lack its present version. */
export interface Publication {
  name: string;
  version: number;
  objects: number;
  selector?: string;
  published_at: string;
  suspended?: boolean;
  /** Its file is gone from the destination. */
  lost?: boolean;
  sites: number;
  lacking?: { cluster: string; version?: number; reason: string; message: string; stuck?: boolean }[];
  skipping?: { cluster: string; objects: number }[];
  history?: PublicationVersion[];
}

/** A kept version of a publication, with its differences from the one before. */
export interface PublicationVersion {
  version: number;
  objects: number;
  selector?: string;
  published_at: string;
  published_by?: string;
  new: number;
  changed: number;
  dropped: number;
  returns_to?: number;
}

/** A new version of a publication, with its differences from the present one. */
export interface PublishResult extends Publication {
  unchanged?: boolean;
  new: number;
  changed: number;
  dropped: number;
  dropped_ids?: string[];
  entries: { name: string; new: number; changed: number; example: string }[];
}
