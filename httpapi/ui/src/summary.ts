import { byName } from "./names";
import type { Summary } from "./types";

/** Returns a deployment's summary with its clusters in the order in which people read them. */
export const summaryOf = (told: Summary): Summary => ({ ...told, clusters: told.clusters.sort(byName) });
