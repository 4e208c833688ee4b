// A shop's checkout. The platform has no locks and no transactions, so it follows three rules:
// each entry has one writer, all that must be whole is in one entry, and each call is safe to repeat.
//
//   object               entry
//   p-SKU                price      in cents; head office publishes it
//   r-DAY-TILL-NUMBER    receipt
//   day-DAY              TILL       the takings of that till
import { OaaSError, OaaSObject, method, service } from "@oaas/sdk";

const VERSION = 1;

type Item = { sku: string; count: number };
type Sale = { day: string; number: number; items: Item[] };
type Line = Item & { price: number };
type Receipt = { id: string; at: string; lines: Line[]; cents: number };
/** last is the number of the newest sale that the takings include. */
type Takings = { sales: number; cents: number; last: number };

function need(condition: unknown, message: string): asserts condition {
  if (!condition) throw new OaaSError(message);
}

const isCount = (n: number) => Number.isSafeInteger(n) && n > 0;
const basket = (items: Item[]) => JSON.stringify(items.map((item) => [item.sku, item.count]));

@service("Checkout")
export default class Checkout extends OaaSObject {
  /** The rollout's check. It prices a basket, and writes nothing. A new shop has no prices yet. */
  @method({ stateless: true })
  async ping() {
    if ((await this.read("p-coffee", "price")) !== null) await this.price([{ sku: "coffee", count: 1 }]);
    return { version: VERSION };
  }

  /**
   * Call it on a till. The till numbers its sales upwards, sends one at a time, and repeats it until it has the receipt.
   * It also names the day, because the module's clock is UTC, and because a repeat may come after midnight.
   */
  @method()
  async sell(sale: Sale): Promise<Receipt> {
    const till = this.ref.objectId;
    need(/^till-\d{1,3}$/.test(till), "call sell on a till, such as till-1");
    need(sale && /^\d{8}$/.test(sale.day) && isCount(sale.number), "a sale needs a day, as YYYYMMDD, and a number");
    need(Array.isArray(sale.items) && sale.items.length > 0 && sale.items.length <= 200, "a sale has 1 to 200 items");
    need(sale.items.every((item) => typeof item?.sku === "string" && isCount(item.count)), "an item needs a sku and a count");

    const id = `r-${sale.day}-${till}-${String(sale.number).padStart(8, "0")}`;
    const takings = (await this.read<Takings>(`day-${sale.day}`, till)) ?? { sales: 0, cents: 0, last: 0 };
    if (sale.number <= takings.last) {
      const earlier = await this.read<Receipt>(id, "receipt");
      need(earlier && basket(earlier.lines) === basket(sale.items), `a new sale needs a number above ${takings.last}`);
      return earlier;
    }
    const lines = await this.price(sale.items);
    const cents = lines.reduce((sum, line) => sum + line.count * line.price, 0);
    const receipt = { id, at: new Date().toISOString(), lines, cents };
    await this.sibling(id).set("receipt", receipt);
    // This write makes the sale count. After a crash before it, the till's repeat replaces the receipt.
    await this.sibling(`day-${sale.day}`).set(till, { sales: takings.sales + 1, cents: takings.cents + cents, last: sale.number });
    return receipt;
  }

  /** Call it on a day, such as day-20270102, with the name of a till. */
  @method()
  async takings(till: string): Promise<Takings> {
    need(typeof till === "string", 'name a till, such as "till-1"');
    return (await this.read<Takings>(this.ref.objectId, till)) ?? { sales: 0, cents: 0, last: 0 };
  }

  /** Call it on a receipt. */
  @method()
  async receipt() {
    return { receipt: await this.read<Receipt>(this.ref.objectId, "receipt") };
  }

  private async price(items: Item[]): Promise<Line[]> {
    const lines: Line[] = [];
    for (const { sku, count } of items) {
      const price = await this.read<number>(`p-${sku}`, "price");
      need(price !== null && Number.isSafeInteger(price), `${sku} has no price in cents`);
      lines.push({ sku, count, price });
    }
    return lines;
  }

  /** The SDK's get throws for a missing entry, and getMany does not. */
  private async read<T>(id: string, key: string): Promise<T | null> {
    return (await this.sibling(id).getMany<T>(key))[key] ?? null;
  }
}
