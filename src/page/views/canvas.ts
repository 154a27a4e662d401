/** A canvas that is as sharp as the screen, and takes its colours from the style sheet. */
export class Canvas {
  readonly element = document.createElement('canvas');
  private readonly context = this.element.getContext('2d')!;
  private colors = new Map<string, string>();
  width = 0;
  height = 0;

  /** @param redraw called when the size or the colours have changed */
  constructor(redraw: () => void) {
    // Screen readers skip the canvas, because everything on it is also there as text.
    this.element.ariaHidden = 'true';
    new ResizeObserver(() => {
      const scale = window.devicePixelRatio;
      this.width = this.element.clientWidth;
      this.height = this.element.clientHeight;
      this.element.width = Math.round(this.width * scale);
      this.element.height = Math.round(this.height * scale);
      this.context.scale(scale, scale);
      redraw();
    }).observe(this.element);
    const recolor = () => {
      this.colors = new Map();
      redraw();
    };
    matchMedia('(prefers-color-scheme: dark)').addEventListener('change', recolor);
    // A page overrides the system's colour scheme in the style of its root.
    new MutationObserver(recolor).observe(document.documentElement, { attributeFilter: ['style'] });
  }

  /** Clears the canvas, and returns its drawing context. */
  cleared(): CanvasRenderingContext2D {
    this.context.clearRect(0, 0, this.width, this.height);
    return this.context;
  }

  /** The colour in a custom property, such as `--ink`. */
  color(name: string): string {
    let color = this.colors.get(name);
    if (color === undefined) {
      // The browser resolves light-dark() only where the property is used as a colour.
      this.element.style.color = `var(${name})`;
      color = getComputedStyle(this.element).color;
      this.colors.set(name, color);
    }
    return color;
  }
}
