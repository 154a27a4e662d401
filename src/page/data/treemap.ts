/** A rectangle, in the units of the area that is divided. */
export interface Tile {
  readonly x: number;
  readonly y: number;
  readonly width: number;
  readonly height: number;
}

const sumOf = (sizes: readonly number[]): number => sizes.reduce((sum, size) => sum + size, 0);

/**
 * Divides an area in proportion to some sizes. It cuts the list where the halves are most equal, and the
 * area across its longer side, so the tiles stay roughly square.
 * @param sizes positive, the largest first
 */
export function tilesOf(sizes: readonly number[], area: Tile): readonly Tile[] {
  if (sizes.length <= 1) return sizes.map(() => area);
  const total = sumOf(sizes);
  let [count, first] = [1, sizes[0]!];
  while (count < sizes.length - 1 && first + sizes[count]! / 2 < total / 2)
    first += sizes[count++]!;
  const { x, y, width, height } = area;
  const cut = (first / total) * Math.max(width, height);
  const [one, other] =
    width >= height
      ? [{ width: cut }, { x: x + cut, width: width - cut }]
      : [{ height: cut }, { y: y + cut, height: height - cut }];
  return [
    ...tilesOf(sizes.slice(0, count), { ...area, ...one }),
    ...tilesOf(sizes.slice(count), { ...area, ...other }),
  ];
}
