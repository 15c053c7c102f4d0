export const JOB_TREE_LIMITS = {
  /** A level with more nodes is folded, and then shows at most this many. */
  levelNodes: 30,
  /** How many items of one list are read to count them. */
  countedItems: 1000,
  /** The number of nodes whose children are loaded for a whole tree. A job takes five requests. */
  expandedNodes: 500,
  /** How many of them are loaded at a time. */
  expandedAtOnce: 4,
} as const;
