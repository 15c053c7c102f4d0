export const IMPORT = `const { test, describe, before, after } = require('node:test');\n`;
