// The parts that views are built from.
export * from "./action.js";
export * from "./api.js";
export * from "./chart.js";
export * from "./dom.js";
export * from "./format.js";
export * from "./table.js";
export * from "./view.js";
