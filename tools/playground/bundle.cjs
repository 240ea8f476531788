// Writes the playground's HTML file. The module renders the page around a compressed copy of itself.
//
// usage: node bundle.cjs MODULE.wasm PAGE.html
const console = require('node:console');
const fs = require('node:fs');
const path = require('node:path');
const process = require('node:process');
const zlib = require('node:zlib');
const { start } = require('./module.cjs');

async function main(moduleFile, pageFile) {
  const bytes = fs.readFileSync(moduleFile);
  const simulator = await start(bytes);
  const { page } = simulator.call({ page: { module: zlib.gzipSync(bytes, { level: 9 }).toString('base64') } });
  fs.mkdirSync(path.dirname(pageFile), { recursive: true });
  fs.writeFileSync(pageFile, page);
  console.log(`${pageFile}: ${(fs.statSync(pageFile).size / 1e6).toFixed(1)} MB`);
}

main(...process.argv.slice(2));
