// @ts-check
// Unpacks the columns from `packing.py`: compressed byte planes of values or of their differences.

/**
 * @typedef {Uint8Array | Uint16Array | Uint32Array | Int32Array | Float64Array} Numbers
 * @typedef {{count: number, origin?: number | string, top?: number, width?: number, steps?: boolean, data: string,
 *   float?: boolean, texts?: string, number?: boolean, flag?: boolean}} Packed
 */

/** Work on more characters or values than this gets a task of its own, so that the page does not freeze. */
const LARGE = 5000;

/** @param {string} text @returns {Promise<Uint8Array>} */
async function inflate(text) {
  if (!text) return new Uint8Array(0);
  if (text.length > LARGE) await pause(); // browsers inflate on the main thread
  const bytes = /** @type {any} */ (Uint8Array).fromBase64?.(text) ?? decodeBase64(text);
  const stream = /** @type {ReadableStream} */ (new Response(bytes).body).pipeThrough(new DecompressionStream("gzip"));
  return new Uint8Array(await new Response(stream).arrayBuffer());
}

/** A fallback for browsers without `Uint8Array.fromBase64`. @param {string} text in base64 */
function decodeBase64(text) {
  const packed = atob(text);
  const bytes = new Uint8Array(packed.length);
  for (let i = 0; i < packed.length; i++) bytes[i] = packed.charCodeAt(i);
  return bytes;
}

/** Yields to the browser between two long computations. Timers would be throttled in hidden tabs. */
export function pause() {
  return new Promise((resolve) => {
    const { port1, port2 } = new MessageChannel();
    port1.onmessage = () => resolve(port1.close());
    port2.postMessage(0);
  });
}

/** Visits the numbers below `count`, and lets the browser work in between. @param {number} count @param {(k: number) => void} visit */
export async function inTurns(count, visit) {
  for (let start = 0; start < count; start += LARGE) {
    if (start) await pause();
    const end = Math.min(count, start + LARGE);
    for (let k = start; k < end; k++) visit(k);
  }
}

/** @param {string} text */
export async function unpackedText(text) {
  return new TextDecoder().decode(await inflate(text));
}

/** @param {number} top @param {number} count @returns {Numbers} the smallest array that holds it */
function arrayFor(top, count) {
  if (top < 256) return new Uint8Array(count);
  if (top < 65536) return new Uint16Array(count);
  return top < 2 ** 32 ? new Uint32Array(count) : new Float64Array(count);
}

/** The offsets of a column's values from its origin. @param {Packed} packed @returns {Promise<Numbers>} */
export async function offsets(packed) {
  const { count, width = 8, steps, top = 0 } = packed;
  const bytes = await inflate(packed.data);
  if (packed.float) return doubles(bytes, count);
  if (width === 1 && !steps) return bytes;
  if (count > LARGE) await pause();
  const out = arrayFor(top, count);
  let value = 0;
  for (let i = 0; i < count; i++) {
    let raw = 0;
    for (let plane = width - 1; plane >= 0; plane--) raw = raw * 256 + bytes[plane * count + i];
    if (steps) value += raw & 1 ? -(raw + 1) / 2 : raw / 2;
    else value = raw;
    out[i] = value;
  }
  return out;
}

/** @param {Uint8Array} planes @param {number} count */
function doubles(planes, count) {
  const bytes = new Uint8Array(8 * count);
  for (let plane = 0; plane < 8; plane++) for (let i = 0; i < count; i++) bytes[8 * i + plane] = planes[plane * count + i];
  return new Float64Array(bytes.buffer);
}

/** The values of a column of safe integers. @param {Packed} packed @returns {Promise<Numbers>} */
export async function integers(packed) {
  const raw = await offsets(packed);
  const origin = Number(packed.origin || 0);
  if (!origin) return raw;
  const out = Math.abs(origin) + (packed.top || 0) < 2 ** 31 ? new Int32Array(raw.length) : new Float64Array(raw.length);
  for (let i = 0; i < raw.length; i++) out[i] = raw[i] + origin;
  return out;
}

/** Returns a function that formats the value at an index. `more` is added to it, for columns stored relative to time. @param {Packed} packed @returns {Promise<(place: number, more?: number) => string>} */
export async function readable(packed) {
  const raw = await offsets(packed);
  if (packed.texts !== undefined) {
    const texts = JSON.parse(await unpackedText(packed.texts));
    return (place) => texts[raw[place]];
  }
  if (packed.float) return (place) => String(raw[place]);
  const origin = packed.origin || 0;
  if (packed.flag) return (place) => String(Boolean(raw[place] + Number(origin)));
  return typeof origin === "string" || Math.abs(origin) + (packed.top || 0) > Number.MAX_SAFE_INTEGER
    ? (place, more = 0) => String(BigInt(origin) + BigInt(raw[place]) + BigInt(more))
    : (place, more = 0) => String(raw[place] + origin + more);
}
