// A partition on the map: the links between a group's replicas, and which side can sell.

import { isHere } from "./box.js";
import { draw, make } from "./dom.js";
import { model, nameOf } from "./model.js";

const LIST = new Intl.ListFormat("en");

const isDead = ({ faults = [] }) => faults.some(({ kind }) => kind === "dead" || kind === "paused");

const cuts = ({ faults = [] }, other) =>
  faults.some(({ kind, from }) => kind === "cut" && (!from || from === nameOf(other)));

/** A cut in one direction is enough, because replication needs both. */
function isCut(one, other) {
  const joins = ({ kind, processes }) =>
    kind === "link_down" && processes.includes(nameOf(one)) && processes.includes(nameOf(other));
  return cuts(one, other) || cuts(other, one) || model.cluster.health.problems.some(joins);
}

/** The links [one, other, cut] between a group's running replicas, or none unless one is cut. */
function linksOf(group) {
  const running = group.filter((one) => isHere(one) || (!isDead(one) && group.some((other) => isCut(one, other))));
  const links = running.flatMap((one, place) =>
    running.slice(place + 1).map((other) => [one, other, isCut(one, other)]),
  );
  return links.some(([, , cut]) => cut) ? links : [];
}

/** An arc beside two boxes, or below them if they are in a row. Returns its path and its middle. */
function arcBetween(one, other, depth) {
  if (one.x === other.x) {
    const [x, from, to] = [one.x, one.y + one.height * 0.75, other.y + other.height * 0.25];
    return [`M${x} ${from}h${-depth}V${to}h${depth}`, x - depth, to - other.height * 0.25 - 5];
  }
  const [from, to] = [one.x + one.width * 0.75, other.x + other.width * 0.25];
  const y = Math.max(one.y + one.height, other.y + other.height) + depth * 0.7;
  return [`M${from} ${one.y + one.height}V${y}H${to}V${other.y + other.height}`, (from + to) / 2, y];
}

/** Draws the links of a partitioned group. `boxes` has the places by name. */
export function drawLinks(group, boxes) {
  return linksOf(group).map(([one, other, cut]) => {
    const names = [nameOf(one), nameOf(other)];
    const [d, x, y] = arcBetween(
      boxes.get(names[0]),
      boxes.get(names[1]),
      (18 * (other.id - one.id)) / (group.length - 1),
    );
    const link = draw("g", { class: cut ? "link cut" : "link", "data-link": names.join(" ") }, draw("path", { d }));
    if (cut) {
      link.append(draw("path", { class: "cross", d: `M${x - 4} ${y - 4}l8 8m0-8l-8 8` }));
    }
    return link;
  });
}

/** Sorts the replicas of `links` into the sets that reach each other, directly or through a peer. */
function sidesOf(links) {
  const sides = new Map(links.flatMap((link) => link.slice(0, 2)).map((each) => [each, [each]]));
  for (const [one, other, cut] of links) {
    if (!cut) {
      const side = [...new Set([...sides.get(one), ...sides.get(other)])].sort((a, b) => a.id - b.id);
      for (const each of side) {
        sides.set(each, side);
      }
    }
  }
  return [...new Set(sides.values())].sort((one, other) => other.length - one.length);
}

function describeSide(side, group, links) {
  const isMajority = side.filter((each) => each.voter).length * 2 > group.filter((each) => each.voter).length;
  const sells = isMajority && model.cluster.health.selling && side.some(({ leading }) => leading);
  const broken = links.filter(([one, other, cut]) => cut && side.includes(one) && side.includes(other));
  const except = broken.map(([one, other]) => `${nameOf(one)} ↔ ${nameOf(other)}`);
  const reach = side.length > 1 ? "reach each other" : "reaches no peer";
  const names = side.map(nameOf);
  const text = `${LIST.format(names)} ${reach}${except.length ? `, except ${LIST.format(except)}` : ""}: `;
  const stopped = isMajority ? "a majority, but not selling" : "no majority, cannot sell";
  const attributes = { "data-side": names.join(" "), "data-sells": String(sells) };
  return make("li", attributes, text, make("b", {}, sells ? "a majority, can sell" : stopped));
}

/** One list item for each side of a partitioned group. */
export function describeSides(group) {
  const links = linksOf(group);
  return sidesOf(links).map((side) => describeSide(side, group, links));
}
