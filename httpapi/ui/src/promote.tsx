import { useState } from "preact/hooks";
import { Opener, useLack } from "./actions";
import { packagePath } from "./api";
import { Confirm, dryRun } from "./confirm";
import { useDeploymentsOf } from "./deployments";
import { quote } from "./invoke";
import { byName } from "./names";
import { VersionChoice, latest, readVersions } from "./packageversions";
import { Said, counted, listed } from "./parts";
import { Units } from "./plan";
import { Status, useRead } from "./read";
import type { Promotion, Summary } from "./types";

/** The way on after a rollback: a version for a pinned deployment, and the latest content for one that follows it. */
export function ShipFix({ summary: { key, package_name: name, package_version: pin } }: { summary: Summary }) {
  return (
    <Opener kind="deployments" dialog={(close) => <Promote name={name} version={pin ? "" : latest} only={key} close={close} />}>
      Ship the fix…
    </Opener>
  );
}

const mostTargets = 50;

/** Pins deployments of the package name to a version. With only, that deployment is the target, and the user chooses the version. */
export function Promote({ name, version: first, only, close }: { name: string; version: string; only?: string; close: () => void }) {
  const all = useDeploymentsOf(name).sort((a, b) => byName(a.key, b.key));
  const stored = useRead(() => readVersions(name), [name]);
  const [version, setVersion] = useState(first);
  const [targets, setTargets] = useState(only ? [only] : []);
  const [chosenSource, setSource] = useState<string | null>(null);
  const sources = all.filter((d) => d.package_version === version && !targets.includes(d.key)).map((d) => d.key);
  const source = chosenSource === "" ? "" : (sources.find((key) => key === chosenSource) ?? sources[0] ?? "");
  const others = all.filter((d) => d.package_version !== version || d.pinned_to || targets.includes(d.key));
  const lack = useLack("releases");
  const form = (
    <>
      <Status of={stored} />
      <div class="tools">
        {only && <VersionChoice label="Version" versions={stored.value?.map((v) => v.version) ?? []} chosen={version} choose={setVersion} />}
        {sources.length > 0 && (
          <label class="beside">
            Tested in
            <select aria-label="Tested in" value={source} onChange={(e) => setSource(e.currentTarget.value)}>
              {sources.map((key) => (
                <option key={key}>{key}</option>
              ))}
              <option value="">Skip that check</option>
            </select>
          </label>
        )}
      </div>
      {!only && (
        <fieldset>
          <legend>{others.length > 0 ? "Promote to" : "All deployments have this version already."}</legend>
          {others.slice(0, mostTargets).map(({ key, package_version: pin, protected: isProtected }) => (
            <label class="beside" key={key}>
              <input type="checkbox" aria-label={key} checked={targets.includes(key)} disabled={isProtected && lack !== ""} onChange={() => setTargets(targets.includes(key) ? targets.filter((t) => t !== key) : [...targets, key])} />
              <span>
                {key} <span class="soft">({[pin ? "at " + pin : "follows the latest", isProtected && (lack ? `needs the ${lack} role` : "protected")].filter(Boolean).join("; ")})</span>
              </span>
            </label>
          ))}
          {others.length > mostTargets && <p class="soft">For {counted(others.length - mostTargets, "other deployment")}, use the command line.</p>}
        </fieldset>
      )}
    </>
  );
  const flags = [source && "--from " + quote(source), ...(targets.length > 0 ? targets : ["DEPLOYMENT"]).map((key) => "--to " + quote(key)), "--version " + quote(version || "VERSION")];
  return (
    <Confirm<Promotion>
      title={only ? `Ship the fix to ${only}` : `Promote version ${version} of ${name}`}
      command={["oprc-pm promote", quote(name), ...flags].filter(Boolean).join(" ")}
      kind="deployments"
      close={close}
      form={form}
      inputs={[version, source, targets]}
      preview={(allowed) => (version && targets.length > 0 ? dryRun("POST", allowed.on(packagePath(name, "promote")), { from: source ? [source] : undefined, to: targets, version }) : null)}
      action={(result) => (result.deployments.some((d) => d.changed) ? { name: version === latest ? "Ship the latest" : `${only ? "Ship" : "Promote"} ${version}` } : null)}
    >
      {(result) => (
        <>
          {result.deployments.map((d) => (
            <div key={d.key} class="plan">
              <h3>
                {d.key}: {!d.changed ? "stays at " : d.previous_version === result.version ? "follows the " : `from ${d.previous_version} to `}
                {result.version}
              </h3>
              <Units plan={{ ...d.plan, paused: d.paused }} />
              {d.restored_fields && <p class="note">These fields keep the values that the rollback has restored: {listed(d.restored_fields)}.</p>}
            </div>
          ))}
          {!source && version !== latest && <p class="note">Nothing checks that this version has passed in another deployment.</p>}
          {result.warnings?.map((warning) => (
            <p class="note" key={warning}>
              <Said text={warning} />
            </p>
          ))}
        </>
      )}
    </Confirm>
  );
}
