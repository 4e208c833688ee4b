import { readMethods } from "./invoke";
import { Facts, count } from "./parts";
import { useRead } from "./read";
import { deploymentHref } from "./route";
import type { Deployment, Unit } from "./types";

/** 2, 1 to 5, at least 1, at most 5; "" if neither is set. */
function rangeText(least?: number | null, most?: number | null): string {
  if (least == null) return most == null ? "" : `at most ${most}`;
  return most == null ? `at least ${least}` : least === most ? String(least) : `${least} to ${most}`;
}

/** The replicas that a deployment asks for. The API does not say how many pods run. */
function replicasText({ replicas, functions }: Deployment): string {
  const own = (functions ?? []).flatMap((f) => {
    const range = rangeText(f.provision_config?.min_scale, f.provision_config?.max_scale);
    return range ? `${f.function_key}: ${range}` : [];
  });
  return [rangeText(replicas?.target ?? replicas?.min, replicas?.max), ...own].filter(Boolean).join("; ") || "not set in the deployment";
}

/** How large a deployment is, and where to call it. */
export function DeploymentFacts({ document, units }: { document: Deployment; units: Unit[] }) {
  // After a failure the URL is left out; the Invoke tab shows the reason.
  const methods = useRead(() => readMethods(document.key), [document.key, document.generation, document.rollout_status?.revision]).value;
  const first = methods?.[0];
  const running = units.filter((u) => u.phase === "RUNNING").length;
  return (
    <Facts
      of={[
        ["Revision", document.rollout_status?.revision || ""],
        ["Units", `${count(running)} of ${count(units.length)} run`],
        ["Replicas per cluster", replicasText(document), "long"],
        [
          first?.gateway_url ? "URL to call" : "Path to call at the gateway",
          first && (
            <>
              POST <code class="whole">{first.gateway_url ?? first.gateway_path}</code> <a href={deploymentHref(document.key, "invoke")}>Call a method</a>
            </>
          ),
          "longest",
        ],
      ]}
    />
  );
}
