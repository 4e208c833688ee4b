import { useState } from "preact/hooks";
import { Act, useDoing } from "./actions";
import { ApiError, post } from "./api";
import { Failure, bytes } from "./parts";

const tellMillis = 250;
const keptMillis = 60_000;

const cutOff = new ApiError("The download was cut off, so no file was saved.", 0);

/**
 * Fetches a file as the reader, and gives it to the browser to keep. An address to click on
 * would have to carry the token, and addresses are written down everywhere. check may refuse the file.
 */
export async function download(request: Promise<Response>, name: string, told: (bytes: number) => void, check?: (file: Blob) => Promise<void>): Promise<void> {
  const response = await request;
  let size = 0;
  let last = 0;
  const counting = new TransformStream<Uint8Array, Uint8Array>({
    transform(part, on) {
      size += part.byteLength;
      on.enqueue(part);
      if (Date.now() - last < tellMillis) return;
      last = Date.now();
      told(size);
    },
  });
  // The browser puts a large one on disk.
  const file = await new Response(response.body!.pipeThrough(counting)).blob().catch(() => Promise.reject(cutOff));
  await check?.(file);
  const link = document.createElement("a");
  link.href = URL.createObjectURL(file);
  link.download = /filename="([^"/\\]+)"/.exec(response.headers.get("Content-Disposition") ?? "")?.[1] ?? name;
  link.click();
  setTimeout(() => URL.revokeObjectURL(link.href), keptMillis);
}

/** The last line of an answer in JSON Lines, as far as that has arrived. The node cuts the connection after a line with an error. */
export async function lastLineOf<T>({ body }: { body: ReadableStream<Uint8Array<ArrayBuffer>> | null }): Promise<Partial<T>> {
  const reader = body!.pipeThrough(new TextDecoderStream()).getReader();
  let tail = "";
  for (let part; (part = await reader.read().catch(() => null))?.value; ) tail = (tail + part.value).slice(-tailBytes);
  try {
    return JSON.parse(tail.trimEnd().split("\n").at(-1)!) as T;
  } catch {
    return {};
  }
}

const tailBytes = 8192;

/** Saves an export of objects, byte for byte. A whole one ends with its count, which also shows a cut that a proxy has hidden. */
export function DownloadObjects({ path, name, about }: { path: string; name: string; about: string }) {
  const { busy, error, run } = useDoing();
  const [size, setSize] = useState(0);
  const check = async (file: Blob): Promise<void> => {
    const last = await lastLineOf<{ count: number; error: string }>({ body: file.slice(-tailBytes).stream() });
    if (last.count === undefined) throw last.error ? new ApiError(last.error, 0) : cutOff;
  };
  const save = () => (setSize(0), void run(() => download(post(path), name + ".jsonl", setSize, check)));
  return (
    <>
      <Act kind="deployments" busy={busy} about={about} onClick={save}>
        {busy ? bytes(size) : "Download"}
      </Act>
      {error && <Failure error={error} />}
    </>
  );
}
