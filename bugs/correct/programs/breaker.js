// A gateway with a circuit breaker. Five failures in a row open it for a minute; then one request may try.
//
// usage: breaker.js STORE
const http = require("http");

const FAILURES = 5;
const OPEN_MS = 60_000;
const TIMEOUT_MS = 800;
const store = { host: process.argv[2], port: 8080, timeout: TIMEOUT_MS };
let failures = 0;
let openUntil = 0;

function forward({ method, url }) {
  return new Promise((resolve, reject) => {
    const call = http.request({ ...store, method, path: url }, (reply) => {
      let body = "";
      reply.on("data", (part) => (body += part)).on("error", reject);
      reply.on("end", () => resolve([reply.statusCode, body]));
    });
    call.on("timeout", () => call.destroy(new Error("timed out"))).on("error", reject).end();
  });
}

async function answer(request) {
  if (failures >= FAILURES) {
    if (performance.now() < openUntil) return [503, "The circuit is open."];
    openUntil = performance.now() + OPEN_MS;
  }
  try {
    const reply = await forward(request);
    failures = 0;
    return reply;
  } catch (error) {
    if (++failures === FAILURES) openUntil = performance.now() + OPEN_MS;
    return [502, error.message];
  }
}

http.createServer(async (request, response) => {
  const [status, body] = await answer(request);
  response.statusCode = status;
  response.end(body);
}).listen(8080);
