// Exits with 1 unless every URL among the arguments answers with the status 200 within 5 s.
/* global process, require */
"use strict";
const http = require("node:http");

for (const url of process.argv.slice(2)) {
  const fail = (reason) => {
    console.log(`${url}: ${reason}`);
    process.exit(1);
  };
  const request = http.get(url, { agent: false, signal: AbortSignal.timeout(5000) }, (response) => {
    if (response.statusCode !== 200) fail(`status ${response.statusCode}`);
    response.resume();
  });
  request.on("error", (error) => fail(error.message));
}
