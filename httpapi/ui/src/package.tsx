import { Lack, Scope } from "./actions";
import { get, packagePath } from "./api";
import { YamlTab, readYaml } from "./code";
import { DeploymentTable, useDeploymentsOf } from "./deployments";
import { Edit } from "./draft";
import { worstFirst } from "./filter";
import { clusters, deployments, packageChanges } from "./live";
import { type Tally, TallyLink, calmMillis, portion, readPackages } from "./packages";
import { Environments, PackageVersions } from "./packageversions";
import { Ago, Empty, Facts, Missing, Said, Tabs, Title, count, lookOfDeployment } from "./parts";
import { Status, useCalm, useRead } from "./read";
import { Removal } from "./remove";
import { deploymentHref, filterHref, href, packageHref } from "./route";
import { useNow, useStore } from "./store";
import { Table } from "./table";
import { Resources } from "./tree";
import type { Package, Summary } from "./types";

const mostDeployments = 20;

const tabs = [
  ["", "Contents"],
  ["versions", "Versions"],
  ["yaml", "YAML"],
] as const;

export function PackagePage({ name, tab }: { name: string; tab: string }) {
  const path = packagePath(name);
  const changes = useCalm(useStore(packageChanges), calmMillis);
  const reading = useRead(() => get<Package>(path), [name], [changes]);
  const { value, error } = reading;
  if (error?.status === 404) return <Missing text={value ? `package "${name}" was deleted` : error.message} list="packages" />;
  if (!value) return <Status of={reading} />;
  return (
    <Scope value={value}>
      <div class="title">
        <Title kind="Package" name={name} />
        {value.version && <span>{value.version}</span>}
        {value.disabled && <span class="warn">disabled: no new units start</span>}
        <span class="soft">
          changed <Ago at={value.updated_at} /> ago
        </span>
        <div class="actions">
          <Lack kind="packages" />
          <Edit kind="package" name={name} path={path} main />
          <Removal kind="packages" name={name} path={path + "?cascade=true"} command={`oprc-pm delete package ${name} --cascade`} next={href(["packages"])} />
        </div>
      </div>
      <Status of={reading} />
      <Trouble name={name} />
      <Tabs label={name} tabs={tabs} chosen={tab} hrefOf={(id) => packageHref(name, id)} />
      {tab === "yaml" && (
        <p class="soft">
          This is the stored document. Its list <code>deployments</code> is empty, because each deployment is a document of its own.
        </p>
      )}
      {tab === "" && <Contents document={value} changes={changes} />}
      {tab === "versions" && <PackageVersions name={name} changes={changes} />}
      {tab === "yaml" && <YamlTab name={name} get={() => readYaml(path)} version={value.resource_version} />}
      {tabs.every(([id]) => id !== tab) && <Empty>{name} has no such page.</Empty>}
    </Scope>
  );
}

/** The worst deployment of a package, if it needs attention. */
function Trouble({ name }: { name: string }) {
  const [worst] = [...useStore(deployments).byKey.values()].filter((d) => d.package_name === name && d.state !== "running" && d.state !== "moving").sort(worstFirst);
  if (!worst) return null;
  return (
    <p class={"reason " + lookOfDeployment(worst).tone}>
      <span>
        <a href={deploymentHref(worst.key)}>{worst.key}</a> is {worst.paused ? "paused" : worst.state}: <Said text={worst.why ?? ""} />
      </span>
    </p>
  );
}

function Contents({ document, changes }: { document: Package; changes: number }) {
  const name = document.name;
  const mine = useDeploymentsOf(name);
  const classes = document.classes ?? [];
  const functions = document.functions ?? [];
  // The stream has no units here. Most of their changes change the deployment too; the clock finds the rest.
  const versions = [changes, mine.length, mine.reduce((newest, d) => Math.max(newest, d.resource_version), 0), useStore(clusters), useNow(10)];
  return (
    <>
      <Environments name={name} versions={versions} />
      <Facts
        of={[
          ["Description", document.metadata?.description, "long"],
          ["Tags", document.metadata?.tags?.join(", ")],
          ["Author", document.metadata?.author],
          ["Depends on", <Packages names={document.dependencies ?? []} />],
          ["Needed by", <Dependants name={name} changes={changes} />],
        ]}
      />
      <Resources path={packagePath(name)} versions={versions} />
      <h2>Classes</h2>
      {classes.length === 0 ? (
        <Empty>This package has no classes to deploy.</Empty>
      ) : (
        <Table
          label="Classes"
          wraps
          keyOf={(c) => c.key}
          rows={classes}
          columns={[
            { title: "Class", kind: "name", cell: (c) => c.key },
            { title: "Deployments", kind: "moment", cell: (c) => <TallyLink tally={tallyOf(mine, c.key)} filter={`package:${name} class:${c.key}`} /> },
            { title: "Functions", kind: "why", cell: (c) => (c.function_bindings ?? []).map((b) => b.name).join(", ") },
            { title: "Description", kind: "why", has: (c) => c.description, cell: (c) => c.description },
          ]}
        />
      )}
      {functions.length > 0 && (
        <>
          <h2>Functions</h2>
          <Table
            label="Functions"
            wraps
            keyOf={(f) => f.key}
            rows={functions}
            columns={[
              {
                title: "Function",
                kind: "name",
                cell: (f) => (
                  <>
                    {f.key}
                    <span class="below plain">{imageOf(f)}</span>
                  </>
                ),
              },
              { title: "Type", kind: "class wide", has: (f) => f.function_type, cell: (f) => (f.function_type ?? "").toLowerCase() },
              { title: "Image", kind: "why", cell: imageOf },
            ]}
          />
        </>
      )}
      <Secrets document={document} />
      <h2>Deployments</h2>
      {mine.length === 0 ? <Empty>This package has no deployments. <a href={href(["apply"])}>Apply one</a> to run a class.</Empty> : <DeploymentTable rows={mine.slice(0, mostDeployments)} />}
      {mine.length > mostDeployments && (
        <p class="more">
          <a href={filterHref("package:" + name)}>All {count(mine.length)}</a>
        </p>
      )}
    </>
  );
}

const imageOf = (f: NonNullable<Package["functions"]>[number]): string => f.provision_config?.container_image ?? f.provision_config?.wasm_module_url ?? "";

/** The Secrets that the functions name, by their names in Kubernetes (model.SecretName). */
function Secrets({ document }: { document: Package }) {
  const rows = (document.functions ?? []).flatMap((f) => [
    ...(f.secrets ?? []).map((name) => ({ name, use: "variables of " + f.key })),
    ...(f.pull_secrets ?? []).map((name) => ({ name, use: "image of " + f.key })),
  ]);
  if (rows.length === 0) return null;
  return (
    <>
      <h2>Secrets</h2>
      <Table
        label="Secrets"
        wraps
        keyOf={(s) => s.name + " " + s.use}
        rows={rows}
        columns={[
          { title: "Secret", kind: "name", cell: (s) => s.name },
          { title: "In Kubernetes", kind: "why alone", cell: (s) => <code class="whole">{`oaas.${document.project || "default"}.${s.name}`}</code> },
          { title: "For", kind: "why alone", cell: (s) => s.use },
        ]}
      />
    </>
  );
}

function tallyOf(all: Summary[], key: string): Tally {
  const some = all.filter((d) => d.class_key === key);
  return { all: some.length, down: some.filter((d) => d.state === "down").length };
}

function Packages({ names }: { names: string[] }) {
  return names.length === 0 ? (
    <>No other package</>
  ) : (
    <>
      {names.map((n, i) => (
        <span key={n}>
          {i > 0 && ", "}
          <a href={packageHref(n)}>{n}</a>
        </span>
      ))}
    </>
  );
}

/** The packages that depend on this one, and so block its deletion. */
function Dependants({ name, changes }: { name: string; changes: number }) {
  const { value, error } = useRead(() => readPackages({ depends_on: name }), [name], [changes]);
  return (
    <>
      {value ? <Packages names={value.list.filter((p) => p.dependencies.includes(name)).map((p) => p.name)} /> : error ? error.message : "…"}
      {value?.next && ` and more than ${portion} others`}
    </>
  );
}
