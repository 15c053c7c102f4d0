// A layer adds its types to these interfaces with `declare module`. So its records, events and commands are checked
// like those of the core, which imports none of them.

/** The class of the tables of each layer. */
export interface LayerTables {}

/** The events that the tables of each layer report. */
export interface LayerEvents {}

/** The definitions of the log commands of each layer, by their kinds. */
export interface LayerCommands {}

/** The types of the fields of each member of a union. */
export type ValuesOf<Union> = Union extends unknown ? Union[keyof Union] : never;
