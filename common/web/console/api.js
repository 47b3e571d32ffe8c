// Requests to the node that served the page.

const TIMEOUT_MS = 25000;

// The last response of /v1/cluster.
export let cluster;
export const setCluster = (c) => cluster = c;
export const isBroker = () => cluster.node.role === "broker";

export const sleep = (ms) => new Promise((resolve) => setTimeout(resolve, ms));
export const isRefusal = (error) => error.code === 401 || error.code === 403;

// Leaves out the parameters that have no value.
export const encodeQuery = (query = {}) =>
	String(new URLSearchParams(Object.entries(query).filter(([, value]) => (value ?? "") !== "")));

// An error has the HTTP status as its `code`, unless no response came.
export async function request(path, query, options) {
	const response = await fetch(`${location.origin}/v1/${path}?${encodeQuery(query)}`,
		{ signal: AbortSignal.timeout(TIMEOUT_MS), ...options }).catch(() => {
		throw new Error("This node does not respond.");
	});
	if (!response.ok) throw Object.assign(new Error((await response.text()).trim()), { code: response.status });
	return response;
}

export const get = async (path, query) => (await request(path, query)).json();
