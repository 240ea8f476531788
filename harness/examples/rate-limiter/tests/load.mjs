// An ordinary k6 script. Without the threshold, k6 would exit with 0 although its checks fail.
/* global __ENV */
import { check, sleep } from 'k6';
import http from 'k6/http';

export const options = { vus: 2, duration: '1s', thresholds: { checks: ['rate==1'] } };

export default function () {
  const response = http.post(`${__ENV.BASE_URL}/visits/load`, null, { timeout: '2s' });
  check(response, { 'the limiter decides': ({ status }) => status === 200 || status === 429 });
  sleep(0.1);
}
