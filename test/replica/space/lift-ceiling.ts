import type { World } from '../world.ts';

/** Lets the data of the running nodes outgrow their disks, as if those had become smaller. */
export function liftCeiling({ nodes }: Pick<World, 'nodes'>): void {
  for (const { replica } of nodes) replica!.view.log!.growth.stampCeiling = () => {};
}
