// ESLint's recommended rules.  The console runs in a browser, and all other scripts run in Node.
const { configs } = require("@eslint/js");
const globals = require("globals");

const browserFiles = ["common/web/**"];

module.exports = [
	configs.recommended,
	{ files: browserFiles, languageOptions: { globals: globals.browser } },
	{ ignores: browserFiles, languageOptions: { globals: globals.node } },
];
