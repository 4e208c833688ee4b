import { useEffect, useLayoutEffect, useRef, useState } from "preact/hooks";
import { Lack, useLack } from "./actions";
import { type ApiError, deploymentPath, read, words } from "./api";
import { Empty, clock } from "./parts";
import { type Loaded, Status, useFailure } from "./read";
import { route } from "./route";
import { SiteChoice, useSite } from "./site";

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
function useLogs(path: string): Loaded<Answer> {
  const [logs, setLogs] = useState<Answer | null>(null);
  const [error, setError] = useState<ApiError | null>(null);
  const at = useRef(0);
  useFailure(error);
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
          at.current = Date.now();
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
  return { value: logs, error, at: at.current, retry: () => setAttempt((n) => n + 1) };
}

/** What the pods of a deployment write. */
export function Logs(props: { name: string; clusters: string[] }) {
  return useLack("deployments") ? <Lack kind="deployments" what="read logs" /> : <Lines {...props} />;
}

function Lines({ name, clusters }: { name: string; clusters: string[] }) {
  const [grid, setGrid] = useState(route.value.query.has("grid"));
  const [previous, setPrevious] = useState(false);
  const isFleet = clusters.length > 10; // reading all its sites would take long
  const cluster = useSite() || (isFleet ? clusters[0]! : "");
  const reading = useLogs(`${deploymentPath(name, "logs")}?data_grid=${grid}&previous=${previous}${cluster && "&cluster=" + encodeURIComponent(cluster)}`);
  const logs = reading.value;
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
        <SiteChoice clusters={clusters} chosen={cluster} any={isFleet ? "" : "All clusters"} />
      </div>
      <Status of={reading} />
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
