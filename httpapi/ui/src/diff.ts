/** A line of a comparison: in both texts, or only in the one before or after. */
export interface Line {
  sign: " " | "+" | "−";
  text: string;
}

const signed = (sign: Line["sign"], texts: string[]): Line[] => texts.map((text) => ({ sign, text }));

/** The table of commonPart has at most this many cells. A larger change is shown as a replacement. */
const mostCells = 25_000_000;

/** Compares two texts line by line. */
export function compare(before: string, after: string): Line[] {
  const [a, b] = [before.split("\n"), after.split("\n")];
  const most = Math.min(a.length, b.length);
  let [head, tail] = [0, 0];
  while (head < most && a[head] === b[head]) head++;
  while (head + tail < most && a.at(-1 - tail) === b.at(-1 - tail)) tail++;
  const [was, is] = [a.slice(head, a.length - tail), b.slice(head, b.length - tail)];
  const middle = was.length * is.length > mostCells ? signed("−", was).concat(signed("+", is)) : commonPart(was, is);
  return signed(" ", a.slice(0, head)).concat(middle, signed(" ", a.slice(a.length - tail)));
}

/** Compares lines by their longest common subsequence. */
function commonPart(a: string[], b: string[]): Line[] {
  // common[i][j] is how many lines the rests of both from i and j on have in common.
  const common = Array.from({ length: a.length + 1 }, () => new Uint32Array(b.length + 1));
  for (let i = a.length - 1; i >= 0; i--)
    for (let j = b.length - 1; j >= 0; j--)
      common[i]![j] = a[i] === b[j] ? common[i + 1]![j + 1]! + 1 : Math.max(common[i + 1]![j]!, common[i]![j + 1]!);
  const lines: Line[] = [];
  let i = 0;
  let j = 0;
  while (i < a.length || j < b.length) {
    if (i < a.length && j < b.length && a[i] === b[j]) {
      lines.push({ sign: " ", text: a[i++]! });
      j++;
    } else if (j === b.length || (i < a.length && common[i + 1]![j]! >= common[i]![j + 1]!)) lines.push({ sign: "−", text: a[i++]! });
    else lines.push({ sign: "+", text: b[j++]! });
  }
  return lines;
}

const near = 3;

/** Leaves out what is far from any change; null stands for it. */
export function shorten(lines: Line[]): (Line | null)[] {
  const short: (Line | null)[] = [];
  lines.forEach((line, i) => {
    if (lines.slice(Math.max(0, i - near), i + near + 1).some((other) => other.sign !== " ")) short.push(line);
    else if (short[short.length - 1] !== null) short.push(null);
  });
  return short;
}
