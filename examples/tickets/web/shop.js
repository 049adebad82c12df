// The box office: a live seat map, a cart and the sales report.

import { Problem, ask, query, randomId, signIn, watch } from "./gateway.js";
import { SeatMap } from "./seat_map.js";

/** @param {string} id */
const byId = (id) => /** @type {HTMLInputElement} */ (document.getElementById(id));

/** @param {string} tag @param {(string | Node)[]} children strings stay text */
function element(tag, ...children) {
  const made = document.createElement(tag);
  made.append(...children);
  return made;
}

const seatMap = new SeatMap(byId("seats"), () => (byId("hold").disabled = !seatMap.selected.size));
let cart = randomId();
let showWatch = new AbortController();
let orderWatch = new AbortController();
let reportLoading = false;
let reportStale = false;

/** @param {Error} error */
function showProblem(error) {
  const signedOut = error instanceof Problem && error.status === 401;
  if (signedOut) byId("sign-in").hidden = false;
  byId("problem").textContent = signedOut ? "Enter a valid access token." : error.message;
}

/** @param {() => Promise<void>} action */
const handler = (action) => () => {
  byId("problem").textContent = "";
  action().catch(showProblem);
};

async function loadShows() {
  const shows = await query("show", { order_by: "starts" });
  byId("sign-in").hidden = true;
  if (!shows.length) throw new Error("No show is on sale. Open one, and reload this page.");
  byId("show").replaceChildren(...shows.map(({ id }) => new Option(id, id)));
  byId("shop").hidden = false;
  await followShow();
}

async function followShow() {
  showWatch.abort();
  showWatch = new AbortController();
  seatMap.clear();
  const status = byId("connection");
  const maps = watch(["show", byId("show").value, "map"], showWatch.signal,
    () => (status.textContent = "reconnecting"));
  try {
    for await (const seats of maps) {
      status.textContent = "live";
      seatMap.draw(seats);
      refreshReport().catch(showProblem);
    }
  } catch (error) {
    status.textContent = "disconnected";
    throw error;
  }
}

// A busy show causes at most one query a second.
async function refreshReport() {
  reportStale = true;
  if (reportLoading) return;
  reportLoading = true;
  try {
    while (reportStale) {
      reportStale = false;
      await drawReport();
      await new Promise((resolve) => setTimeout(resolve, 1000));
    }
  } finally {
    reportLoading = false;
  }
}

async function drawReport() {
  const order = { order_by: "revenue", descending: "true" };
  const shows = await query("show",
    byId("sold-out").checked ? { ...order, where: "sold_out=true" } : order);
  byId("sales").replaceChildren(...shows.map(({ id, view }) => element("tr", ...[
    id,
    new Date(view.starts).toLocaleString([], { dateStyle: "medium", timeStyle: "short" }),
    `${view.sold} of ${view.seats}`,
    view.revenue,
  ].map((text) => element("td", text)))));
}

/** @param {Record<string, {seats: string[], price: string}>} lines by show */
function drawCart(lines) {
  byId("cart").replaceChildren(...Object.entries(lines).map(
    ([show, line]) => element("li", `${show}: ${line.seats.join(", ")} for ${line.price}`)));
  byId("pay").disabled = !Object.keys(lines).length;
}

async function hold() {
  const choice = { show: byId("show").value, seats: [...seatMap.selected] };
  drawCart((await ask(["cart", cart, "choose"], choice)).lines);
}

async function pay() {
  const order = cart;
  await ask(["cart", order, "checkout"], { card: byId("card").value });
  if (cart !== order) return; // a double click
  cart = randomId();
  drawCart({});
  orderWatch.abort();
  orderWatch = new AbortController();
  for await (const { status } of watch(["order", order, "get"], orderWatch.signal)) {
    byId("order").textContent = `Order ${order}: ${status}`;
    // A browser has only six connections to a host, for all its tabs.
    if (["confirmed", "declined", "refunded"].includes(status)) orderWatch.abort();
  }
}

byId("sign-in").onsubmit = (event) => {
  event.preventDefault();
  signIn(byId("token").value);
  byId("token").value = "";
  handler(loadShows)();
};
byId("show").onchange = handler(followShow);
byId("hold").onclick = handler(hold);
byId("pay").onclick = handler(pay);
byId("refresh").onclick = byId("sold-out").onchange = handler(refreshReport);
handler(loadShows)();
