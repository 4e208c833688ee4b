import { get, packagePath } from "./api";
import { powerCut } from "./disks";
import { readMethods } from "./invoke";
import { Facts, count } from "./parts";
import { useRead } from "./read";
import { deploymentHref } from "./route";
import type { Deployment, Package, Scale, Unit } from "./types";

/** 2, 1 to 5, at least 1, at most 5; "" if neither is set. */
function rangeText(least?: number | null, most?: number | null): string {
  if (least == null) return most == null ? "" : `at most ${most}`;
  return most == null ? `at least ${least}` : least === most ? String(least) : `${least} to ${most}`;
}

/** The functions of a deployment with their settings: its own, or else those that its class binds. */
async function readScales(d: Deployment): Promise<[string, Scale | null | undefined][]> {
  if (d.functions?.length) return d.functions.map((f) => [f.function_key, f.provision_config]);
  const { classes, functions } = await get<Package>(packagePath(d.package_name));
  const bound = classes?.find((c) => c.key === d.class_key)?.function_bindings?.map((b) => b.function_key);
  return (functions ?? []).filter((f) => bound?.includes(f.key)).map((f) => [f.key, f.provision_config]);
}

/** The replicas that the YAML asks for; a function's own numbers win. */
async function readReplicas(d: Deployment): Promise<string> {
  const ranges = (await readScales(d)).map(([key, own]) => [key, rangeText(own?.min_scale ?? d.replicas?.target ?? d.replicas?.min, own?.max_scale ?? d.replicas?.max) || "not set (1 without Knative)"]);
  const text = new Set(ranges.map(([, range]) => range)).size > 1 ? ranges.map((r) => r.join(": ")).join("; ") : ranges[0]?.[1];
  if (!text) return "";
  return [text, d.nfr_requirements?.min_throughput_rps && "more if its throughput needs them", d.env_overrides && "env_overrides may change that"].filter(Boolean).join("; ");
}

/** How large a deployment is, and where to call it. */
export function DeploymentFacts({ document, units }: { document: Deployment; units: Unit[] }) {
  // After a failure a fact is left out. The Invoke tab and the package's page show the reason.
  const versions = [document.generation, document.rollout_status?.revision];
  const methods = useRead(() => readMethods(document.key), [document.key], versions).value;
  const replicas = useRead(() => readReplicas(document), [document.key], versions).value;
  const first = methods?.find((m) => !m.waits);
  const running = units.filter((u) => u.phase === "RUNNING").length;
  return (
    <Facts
      of={[
        ["Revision", document.rollout_status?.revision || ""],
        ["Units running", document.status?.sites ? "" : `${count(running)} of ${count(units.length)}`],
        ["Replicas wanted, per function and cluster", replicas, "long"],
        ["A power cut loses", powerCut(units), "long"],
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
