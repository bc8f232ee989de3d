// The boxes of the picture: zones, their hosts, and a card for each node. They stay where they are while the run plays.

import { element } from "./dom.js";

/** With more nodes, a card has only a name, a colour and a mark. */
const MOST_FULL_CARDS = 18;

/**
 * @typedef {object} Layout
 * @property {HTMLElement[]} zones
 * @property {HTMLButtonElement[]} cards By node.
 * @property {{button: HTMLElement, members: Selected}[]} choices Everything that can be selected.
 * @property {boolean} isCompact
 */

/**
 * @param {Moments} moments
 * @param {boolean} hasGroups Whether zones, hosts and clients can be selected.
 * @returns {Layout}
 */
export function layOut(moments, hasGroups) {
  /** @type {Layout["choices"]} */
  const choices = [];
  /** @type {(className: string, text: string, members: Selected) => HTMLElement} */
  const group = (className, text, members) => {
    const button = element(hasGroups ? "button" : "span", className, text);
    if (hasGroups) choices.push({ button, members });
    return button;
  };
  const cards = moments.nodes.map((_, node) => {
    const button = element("button", "node");
    choices.push({ button, members: { nodes: [node], clients: [] } });
    return button;
  });

  const zones = moments.zones.flatMap((name, zone) => {
    const nodes = indexesOf(moments.nodes, (node) => node.zone === zone);
    const clients = indexesOf(moments.clients, (client) => client.zone === zone);
    if (!nodes.length && !clients.length) return [];
    const title = element("div", "title", group("group", `zone ${name}`, { nodes, clients }));
    // Many clients would hide the nodes. Their zone still selects them.
    for (const client of clients.length <= 4 ? clients : []) {
      title.append(group("client", `client ${moments.clients[client].name}`, { nodes: [], clients: [client] }));
    }
    const hosts = element("div", "hosts");
    for (const [host, members] of byHost(moments, nodes)) {
      const own = members.map((node) => cards[node]);
      if (host === null) hosts.append(...own);
      else hosts.append(element("div", "host", group("group", `host ${host}`, { nodes: members, clients: [] }), ...own));
    }
    const box = element("div", "zone", title, hosts);
    // Masters come first, so with one column for each, their replicas are below them.
    const masters = nodes.filter((node) => moments.first[node][0] < 0).length;
    box.style.setProperty("--columns", String(Math.max(masters, Math.ceil(nodes.length / 3), 1)));
    return [box];
  });
  return { zones, cards, choices, isCompact: cards.length > MOST_FULL_CARDS };
}

/**
 * @template T
 * @param {T[]} all
 * @param {(one: T) => boolean} isWanted
 */
function indexesOf(all, isWanted) {
  return all.flatMap((one, index) => (isWanted(one) ? [index] : []));
}

/**
 * @param {Moments} moments
 * @param {number[]} nodes
 */
function byHost(moments, nodes) {
  /** @type {Map<string | null, number[]>} */
  const hosts = new Map();
  for (const node of nodes) {
    const { host } = moments.nodes[node];
    hosts.set(host, [...(hosts.get(host) ?? []), node]);
  }
  return hosts;
}
