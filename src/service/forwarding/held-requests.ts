import { overtaken, type Request, type Requester } from '../requests/request.ts';

/**
 * The forwarded requests that have to be sent again, oldest first. They wait here until everything in
 * flight is answered, because only then is it known whether a retry keeps the order of their clients.
 */
export class HeldRequests {
  private requests: Request[] = [];

  get isEmpty(): boolean {
    return this.requests.length === 0;
  }

  add(request: Request): void {
    this.requests.push(request);
  }

  hasAnyOf(connection: Requester): boolean {
    return this.requests.some((held) => held.connection === connection && !held.isAnswered);
  }

  remove(requests: readonly Request[]): void {
    if (requests.length > 0)
      this.requests = this.requests.filter((held) => !requests.includes(held));
  }

  takeAll(): readonly Request[] {
    return this.requests.splice(0);
  }

  /**
   * Fails the requests of a client whose later command may have had an effect, because a retry would come
   * too late.
   * @param keepsDoubtful whether writes that may have been applied themselves are still retried
   */
  refuse(connection: Requester, keepsDoubtful = false): void {
    if (this.isEmpty) return;
    const late = this.requests.filter(
      (held) => held.connection === connection && !(keepsDoubtful && held.isDoubtful),
    );
    this.remove(late);
    for (const request of late) if (!request.isAnswered) request.answer(overtaken);
  }
}
