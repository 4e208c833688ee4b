import { useEffect, useLayoutEffect, useRef, useState } from "preact/hooks";
import { Lack, useLack } from "./actions";
import { type ApiError, deploymentPath, read, words } from "./api";
import { Empty, Failure, Loading, clock } from "./parts";
import { route } from "./route";

/** A line of a pod, or a note without a pod. */
interface Line {
  time?: string;
  cluster?: string;
  pod?: string;
  text: string;
}

interface Answer {
  lines: Line[];
  notes: string[];
  next: string;
}

const keptLines = 2000;
const pollMillis = 2000;

/** Adds an answer to the earlier ones. A new note also stays among the lines, because a gap is reported only once. */
function joined(old: Answer | null, body: Answer): Answer {
  if (!old) return body;
  const notes = body.notes.filter((note) => !old.notes.includes(note)).map((text) => ({ text }));
  return { ...body, lines: [...old.lines, ...notes, ...body.lines].slice(-keptLines - notes.length) };
}

/** Reads logs, and adds new lines for as long as they are shown. A refusal ends that. */
function useLogs(path: string): { logs: Answer | null; error: ApiError | null; retry: () => void } {
  const [logs, setLogs] = useState<Answer | null>(null);
  const [error, setError] = useState<ApiError | null>(null);
  const [attempt, setAttempt] = useState(0);
  useEffect(() => {
    const stop = new AbortController();
    let timer = 0;
    let after = "";
    const poll = async (): Promise<void> => {
      try {
        if (!after || !document.hidden) {
          const { body } = await read<Answer>(path + (after && "&after=" + after), stop.signal);
          if (stop.signal.aborted) return;
          after = body.next;
          setLogs((old) => joined(old, body));
          setError(null);
        }
      } catch (failure) {
        if (stop.signal.aborted) return;
        const said = words(failure);
        setError(said);
        if (said.status >= 400 && said.status < 500) return;
      }
      timer = window.setTimeout(() => void poll(), pollMillis);
    };
    setLogs(null);
    setError(null);
    void poll();
    return () => {
      stop.abort();
      clearTimeout(timer);
    };
  }, [path, attempt]);
  return { logs, error, retry: () => setAttempt((n) => n + 1) };
}

/** What the pods of a deployment write. */
export function Logs(props: { name: string; clusters: string[] }) {
  return useLack("deployments") ? <Lack kind="deployments" what="read logs" /> : <Lines {...props} />;
}

function Lines({ name, clusters }: { name: string; clusters: string[] }) {
  const [grid, setGrid] = useState(route.value.query.has("grid"));
  const [previous, setPrevious] = useState(false);
  const [cluster, setCluster] = useState(route.value.query.get("cluster") ?? (clusters.length > 10 ? clusters[0]! : ""));
  const { logs, error, retry } = useLogs(`${deploymentPath(name, "logs")}?data_grid=${grid}&previous=${previous}${cluster && "&cluster=" + encodeURIComponent(cluster)}`);
  // The box follows new lines unless the reader has scrolled up.
  const box = useRef<HTMLPreElement>(null);
  const atEnd = useRef(true);
  useLayoutEffect(() => {
    if (atEnd.current) box.current?.scrollTo(0, box.current.scrollHeight);
  }, [logs]);
  return (
    <>
      <div class="tools">
        <label class="beside">
          <input type="checkbox" checked={grid} onChange={() => setGrid(!grid)} /> Logs of the data grid
        </label>
        <label class="beside">
          <input type="checkbox" checked={previous} onChange={() => setPrevious(!previous)} /> Before the last crash
        </label>
        <select aria-label="Cluster" value={cluster} onChange={(e) => setCluster(e.currentTarget.value)}>
          <option value="">All clusters</option>
          {clusters.map((c) => (
            <option key={c}>{c}</option>
          ))}
        </select>
      </div>
      {error && <Failure error={error} retry={retry} />}
      {!logs && !error && <Loading />}
      {logs?.notes.map((note) => (
        <p key={note} class="note">
          {note}
        </p>
      ))}
      {logs?.lines.length === 0 && <Empty>No lines yet. New ones appear here as the pods write them.</Empty>}
      {logs && logs.lines.length > 0 && (
        <pre class="logs" ref={box} tabIndex={0} role="region" aria-label="Log lines" onScroll={({ currentTarget: b }) => (atEnd.current = b.scrollHeight - b.scrollTop - b.clientHeight < 8)}>
          {logs.lines.map((l, i) => (
            <div key={i}>
              <span class="soft">{l.time ? `${clock(l.time)} ${l.cluster}/${l.pod} ` : "note: "}</span>
              {l.text}
            </div>
          ))}
        </pre>
      )}
    </>
  );
}
