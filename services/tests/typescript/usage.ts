// A backend that uses the generated types without casts. test_ways_in.py compiles it.
import createClient from "openapi-fetch";
import type { components, paths } from "./shop.js";

type Schemas = components["schemas"];
const shop = createClient<paths>({ baseUrl: "http://127.0.0.1:8000" });
const keyed = () => ({ header: { "Idempotency-Key": crypto.randomUUID() } });

export async function createItems(): Promise<Schemas["Item"][]> {
  const hall = { item: "hall", price: 0, stock: 2000 };
  const one = await shop.POST("/v1/items", { body: hall });
  one.data?.stock satisfies number | null | undefined;
  // @ts-expect-error: an item needs an id
  await shop.POST("/v1/items", { body: { price: 1, stock: 1 } });
  const { data: preview } = await shop.POST("/v1/item-preview", { body: { create: [{ item: "hall", capacity: 9 }] } });
  preview?.effects.filter(({ harmful }) => harmful).map(({ text }) => text.length);

  const student = { item: "student", price: 9900, stock: 300, uses: { hall: 1 } };
  const items = [{ ...student, sale_starts_at: "2030-05-04T10:00:00+02:00", sale_ends_at: null }];
  const { data, error } = await shop.POST("/v1/items", { body: { items } });
  if (error) throw new Error(explain(error));
  return "items" in data ? data.items : [data];
}

export async function order(): Promise<number> {
  const lines = [{ item: "student", quantity: 3 }];
  await shop.POST("/v1/orders", { params: keyed(), body: { item: "poster", quantity: 1 } });
  // @ts-expect-error: an order needs an idempotency key
  await shop.POST("/v1/orders", { body: { lines } });
  // @ts-expect-error: a quantity is a number
  await shop.POST("/v1/orders", { params: keyed(), body: { item: "poster", quantity: "1" } });

  const body = { lines, customer: "c1", hold_seconds: 1800 };
  const { data, error } = await shop.POST("/v1/orders", { params: keyed(), body });
  if (error) throw new Error(explain(error));
  return data.total;
}

export async function replace(old: Schemas["Order"]): Promise<number | undefined> {
  const body = { lines: old.lines, replaces: old.number, replaces_request_id: old.request_id };
  const { data, error } = await shop.POST("/v1/orders", { params: keyed(), body });
  return error ? error.replaced_by : data.number;
}

export async function release(number: number): Promise<void> {
  const params = { path: { number } };
  await shop.POST("/v1/orders/{number}/cancel", { params });
  await shop.POST("/v1/orders/{number}/cancel", { params, body: { if_state: "held" } });
  // @ts-expect-error: an expired order cannot be cancelled
  await shop.POST("/v1/orders/{number}/cancel", { params, body: { if_state: "expired" } });
  // @ts-expect-error: a confirmation has no condition
  await shop.POST("/v1/orders/{number}/confirm", { params, body: { if_state: "held" } });
}

function explain(problem: Schemas["Problem"]): string {
  switch (problem.type) {
    case "urn:emporium:problem:out-of-stock":
      return `${problem.item}: ${problem.available} left`;
    case "urn:emporium:problem:not-on-sale":
      return `on sale from ${problem.sale_starts_at} to ${problem.sale_ends_at}`;
    // @ts-expect-error: there is no such problem type
    case "urn:emporium:problem:sold-out":
    default:
      return problem.detail;
  }
}

export async function follow(after: string): Promise<void> {
  const { data } = await shop.GET("/v1/events", { params: { query: { after } } });
  for (const event of data?.events ?? []) {
    switch (event.type) {
      case "order.held":
      case "order.confirmed":
      case "order.cancelled":
      case "order.expired":
      case "order.replaced":
        event.order.replaced_by satisfies number | undefined;
        event.order.used satisfies Schemas["UsedUnits"][];
        event.previous_state satisfies "held" | "confirmed" | null;
        // @ts-expect-error: an order's event has no item
        event.item.stock;
        break;
      case "item.created":
      case "item.changed":
        event.item.stock satisfies number | null;
        // @ts-expect-error: an item's event has no order
        event.order.number;
        break;
      default:
        event satisfies never;
    }
  }
}
