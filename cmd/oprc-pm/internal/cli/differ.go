package cli

// WhereClustersDiffer tells the user of a restore or an import what becomes of the units that already run.
const WhereClustersDiffer = `note: if its clusters run something else, a deployment with a rollout policy or with objects pauses (ClustersDiffer)
until you apply the files that match, or run rollout resume; other deployments are changed at once`
