import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { Act } from "./actions";
import type { Allowed } from "./allow";
import { ApiError, send, words } from "./api";
import { clusters } from "./live";
import { Failure, Mark, Said, capital, count, counted, lookOf, span } from "./parts";
import { deploymentHref } from "./route";
import { useStore } from "./store";
import type { Rehearsal } from "./types";

/** Tries a text, the loss of a cluster or both on a simulated copy of the platform, beside the node that is asked. */
export function Rehearse({ text, ready, allowed }: { text: string; ready: boolean; allowed: Allowed }) {
  const known = useStore(clusters);
  const [lose, setLose] = useState("");
  const [since, setSince] = useState(0);
  const [report, setReport] = useState<Rehearsal | null>(null);
  const [error, setError] = useState<ApiError | null>(null);
  const running = useRef<AbortController | null>(null);
  const blank = !text.trim();
  // A report belongs to one text. Clear it at once, since a late reset would cancel the next rehearsal.
  useLayoutEffect(() => {
    setReport(null);
    setError(null);
    return () => running.current?.abort();
  }, [text, lose]);
  const start = async (): Promise<void> => {
    const asking = (running.current = new AbortController());
    setSince(Date.now());
    setReport(null);
    setError(null);
    try {
      const response = await send(allowed.on(lose ? `/api/v1/rehearse?${new URLSearchParams({ lose })}` : "/api/v1/rehearse"), {
        method: "POST",
        headers: { "Content-Type": "application/yaml" },
        body: text,
        signal: asking.signal,
      });
      const answer = (await response.json()) as Rehearsal | { error: string; request_id?: string };
      // After the response has begun, its status can no longer report a failure.
      if ("error" in answer) throw new ApiError(answer.error, 0, answer.request_id);
      setReport(answer);
    } catch (failure) {
      if (!asking.signal.aborted) setError(words(failure));
    }
    if (running.current === asking) setSince(0);
  };
  const stop = (): void => {
    running.current?.abort();
    setSince(0);
  };
  return (
    <div class="rehearsal card">
      <h2>{blank ? "Rehearse the loss of a cluster on a simulated copy" : "Try it on a simulated copy first"}</h2>
      <div class="buttons">
        <label class="beside">
          {blank ? "Lose" : "Also lose"}
          <select value={lose} onChange={(e) => setLose(e.currentTarget.value)}>
            <option value="">{blank ? "Choose a cluster" : "No cluster"}</option>
            {known.map((c) => (
              <option key={c.name} value={c.name}>
                {c.name}
              </option>
            ))}
          </select>
        </label>
        {since ? (
          <button type="button" onClick={stop}>
            Stop
          </button>
        ) : (
          <Act kind="packages" busy={blank ? !lose : !ready} onClick={() => void start()}>
            Rehearse
          </Act>
        )}
        {(!blank || lose) && (
          <code>
            oprc-pm rehearse{!blank && " -f FILE"}
            {lose && ` --lose ${lose}`}
          </code>
        )}
      </div>
      <div role="status">{since > 0 && <p class="soft">Trying it on a simulated copy of the platform. Nothing real is touched.</p>}</div>
      {error && <Failure error={error} />}
      {report && <Report report={report} />}
    </div>
  );
}

const mostRows = 12;

function Report({ report }: { report: Rehearsal }) {
  const look = report.harm ? { ...lookOf("Warning"), word: "Unsafe" } : { ...lookOf("Healthy"), word: "Safe in the rehearsal" };
  return (
    <section aria-label="Result of the rehearsal">
      <h2>
        <Mark look={look} />
      </h2>
      {report.steps.map((s) => (
        <div key={s.step}>
          <p>
            <strong>{capital(s.step)}:</strong>{" "}
            {!s.rested
              ? "the platform did not settle within two hours"
              : s.units.length === 0
                ? "no unit changes"
                : `this takes ${span(s.seconds * 1000)} and changes ${counted(s.units.length, "unit")}`}
          </p>
          <Rows of={s.units.map((u) => ({ deployment: u.deployment, text: `${u.from ? `${u.from} → ${u.cluster}` : u.cluster} ${u.action}${u.reason ? ": " + u.reason : ""}` }))} />
          {s.brake !== "off" && (
            <p class="note">{s.brake === "on" ? "Most clusters look lost, so the failover brake is on: no units are moved." : "The failover brake was on for a while."}</p>
          )}
          {s.objects_lost.length > 0 && <p class="bad">Objects are lost:</p>}
          <Rows of={s.objects_lost.map((o) => ({ deployment: o.deployment, text: `${o.cluster}: ${o.reason}` }))} />
        </div>
      ))}
      {report.short.length > 0 && <p class="warn">Running in too few clusters:</p>}
      <Rows of={report.short.map((d) => ({ deployment: d.deployment, text: `${d.running} of ${d.wanted}${d.before ? ", as before" : ""}${d.reason ? ": " + d.reason : ""}` }))} />
      {report.unfinished.length > 0 && <p class="warn">Waiting for your action:</p>}
      <Rows of={report.unfinished.map((d) => ({ deployment: d.deployment, text: (d.message || d.reason) + (d.before ? ", as before" : "") }))} />
    </section>
  );
}

function Rows({ of }: { of: { deployment: string; text: string }[] }) {
  if (of.length === 0) return null;
  return (
    <ul>
      {of.slice(0, mostRows).map((row, i) => (
        <li key={i}>
          <a href={deploymentHref(row.deployment)}>{row.deployment}</a> <Said text={row.text} />
        </li>
      ))}
      {of.length > mostRows && <li>and {count(of.length - mostRows)} more</li>}
    </ul>
  );
}
