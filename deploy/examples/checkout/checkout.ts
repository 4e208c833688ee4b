// A shop's checkout. The platform has no locks and no transactions, and a shop may sell on an empty or an old disk.
// So it follows three rules: an entry never changes, all that must be whole is in one entry, and each call is safe to repeat.
//
//   object                entry
//   p-SKU                 price      in cents; head office publishes it
//   r-DAY-TIME-TILL-ID    receipt
//   t-DAY-HOUR-TILL       ID         the cents of that sale. The feed sends whole objects, so each has only one hour.
import { OaaSError, OaaSObject, method, service } from "@oaas/sdk";

const VERSION = 1;

type Item = { sku: string; count: number };
/** at is the till's local time, such as 2027-01-02T14:05:00. id is random. */
type Sale = { id: string; at: string; items: Item[] };
type Line = Item & { price: number };
type Receipt = { id: string; at: string; lines: Line[]; cents: number };
type Takings = { sales: number; cents: number };

function need(condition: unknown, message: string): asserts condition {
  if (!condition) throw new OaaSError(message);
}

const isCount = (n: number) => Number.isSafeInteger(n) && n > 0;

@service("Checkout")
export default class Checkout extends OaaSObject {
  /** The rollout's check. It prices a basket, and writes nothing. A new shop has no prices yet. */
  @method({ stateless: true })
  async ping() {
    if ((await this.read("p-coffee", "price")) !== null) await this.price([{ sku: "coffee", count: 1 }]);
    return { version: VERSION };
  }

  /**
   * Call it on a till. The till repeats a sale with the same id and time, until it has the receipt. It has no counter,
   * because two disks of one shop would give out the same numbers.
   */
  @method()
  async sell(sale: Sale): Promise<Receipt> {
    const till = this.ref.objectId;
    need(/^till-\d{1,3}$/.test(till), "call sell on a till, such as till-1");
    need(/^[a-z0-9]{8,32}$/.test(sale?.id ?? ""), "a sale needs a random id of 8 to 32 small letters and digits");
    need(/^\d{4}-\d\d-\d\dT([01]\d|2[0-3]):\d\d:\d\d$/.test(sale.at), "a sale needs its local time in at, such as 2027-01-02T14:05:00");
    need(Array.isArray(sale.items) && sale.items.length > 0 && sale.items.length <= 200, "a sale has 1 to 200 items");
    need(sale.items.every((item) => typeof item?.sku === "string" && isCount(item.count)), "an item needs a sku and a count");

    const [day, time] = sale.at.replace(/[-:]/g, "").split("T");
    const id = `r-${day}-${time}-${till}-${sale.id}`;
    let receipt = await this.read<Receipt>(id, "receipt");
    if (receipt === null) {
      const lines = await this.price(sale.items);
      receipt = { id, at: sale.at, lines, cents: lines.reduce((sum, line) => sum + line.count * line.price, 0) };
      await this.sibling(id).set("receipt", receipt);
    }
    // A repeat writes the same entry again, so it completes a sale that a crash has interrupted.
    await this.sibling(`t-${day}-${time.slice(0, 2)}-${till}`).set(sale.id, receipt.cents);
    return receipt;
  }

  /** Call it on a till, with a day such as "20270102". */
  @method()
  async takings(day: string): Promise<Takings> {
    need(typeof day === "string" && /^\d{8}$/.test(day), 'name a day, such as "20270102"');
    const sum = { sales: 0, cents: 0 };
    for (let hour = 0; hour < 24; hour++) {
      const sales = await this.readAll(`t-${day}-${String(hour).padStart(2, "0")}-${this.ref.objectId}`);
      for (const cents of Object.values(sales)) {
        sum.sales += 1;
        sum.cents += cents as number;
      }
    }
    return sum;
  }

  /** Call it on a receipt. */
  @method()
  async receipt() {
    return { receipt: await this.read<Receipt>(this.ref.objectId, "receipt") };
  }

  private async price(items: Item[]): Promise<Line[]> {
    const lines: Line[] = [];
    for (const { sku, count } of items) {
      // A publication stores ids in lower case, and a module finds only the exact id.
      const price = await this.read<number>(`p-${sku.toLowerCase()}`, "price");
      need(price !== null && Number.isSafeInteger(price), `${sku} has no price in cents`);
      lines.push({ sku, count, price });
    }
    return lines;
  }

  /** The SDK's get throws for a missing entry, and getMany does not. */
  private async read<T>(id: string, key: string): Promise<T | null> {
    return (await this.sibling(id).getMany<T>(key))[key] ?? null;
  }

  /** The SDK's getAll throws for a missing object. */
  private async readAll(id: string): Promise<Record<string, unknown>> {
    try {
      return await this.sibling(id).getAll();
    } catch (error) {
      if ((error as { payload?: { tag?: string } }).payload?.tag === "not-found") return {};
      throw error;
    }
  }
}
