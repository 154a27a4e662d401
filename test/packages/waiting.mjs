/** Messages or jobs that were sent, until they arrive. */
export class Waiting {
  #arrivals = new Map();

  async sent(id, send) {
    const arrival = new Promise((resolve) => this.#arrivals.set(id, resolve));
    await send();
    await arrival;
  }

  arrived(id) {
    this.#arrivals.get(id)?.();
    this.#arrivals.delete(id);
  }
}
