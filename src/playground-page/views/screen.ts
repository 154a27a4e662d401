/** On a narrow screen, the diagram is above the rows of the nodes. The style sheets have the same
 *  limit. */
export const narrow: MediaQueryList = matchMedia('(max-width: 900px)');
