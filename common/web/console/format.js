// Numbers, sizes and times as text.  An unknown value is a dash.

const UNKNOWN = "–", WHOLE = new Intl.NumberFormat("en"), SHORT = new Intl.NumberFormat("en", { maximumFractionDigits: 1 });
const DAY = new Intl.DateTimeFormat("sv"), HOUR = new Intl.DateTimeFormat("sv", { timeStyle: "medium" });
const UNITS = ["B", "KiB", "MiB", "GiB", "TiB", "PiB", "EiB"];

export const count = (n) => n === undefined ? UNKNOWN : WHOLE.format(n);
export const plural = (n, noun) => `${count(n)} ${noun}${n === 1 ? "" : "s"}`;
export const perSecond = (n) => n === undefined ? UNKNOWN : `${SHORT.format(n < 100 ? n : Math.round(n))}/s`;
export const bytesPerSecond = (n) => n === undefined ? UNKNOWN : `${size(n)}/s`;
export const list = (separator, ...parts) => parts.filter(Boolean).join(separator);

export function size(n) {
	if (n === undefined) return UNKNOWN;
	const power = n < 1024 ? 0 : Math.min(Math.floor(Math.log2(n) / 10), UNITS.length - 1);
	return `${SHORT.format(power ? n / 1024 ** power : Math.round(n))} ${UNITS[power]}`;
}

export function span(ms) {
	if (ms === undefined) return UNKNOWN;
	const s = Math.round(ms / 1000);
	if (ms < 1000) return `${Math.max(ms, 0)} ms`;
	if (s < 60) return `${s} s`;
	if (s < 3600) return `${SHORT.format(s / 60)} min`;
	return s < 172800 ? `${SHORT.format(s / 3600)} h` : `${SHORT.format(s / 86400)} days`;
}

const isTime = (ms) => ms >= 0 && ms <= 8.64e15;

export function clock(ms, isExact) {
	if (!isTime(ms)) return "";
	return (DAY.format(ms) === DAY.format() ? "" : `${DAY.format(ms)} `) + HOUR.format(ms) +
		(isExact ? `.${String(ms % 1000).padStart(3, "0")}` : "");
}

// The value of an <input type="datetime-local">.
export const localTime = (ms) => isTime(ms) ? `${DAY.format(ms)}T${HOUR.format(ms)}` : "";

// [0, 1, 2, 5] is "0–2, 5".
export function numberRuns(numbers) {
	const runs = [];
	for (const n of [...numbers].sort((a, b) => a - b)) {
		if (runs.at(-1)?.[1] === n - 1) runs.at(-1)[1] = n;
		else runs.push([n, n]);
	}
	return runs.map(([first, last]) => first === last ? first : `${first}–${last}`).join(", ");
}
