import type { mesos } from '../../protocol/wire/index.js';

/** The Mesos v1 types that frameworks use. `protos/mesos/v1` defines their fields. */
export type Attribute = mesos.Attribute;
export type Call = mesos.Call;
export type CommandInfo = mesos.CommandInfo;
export type MesosSchedulerEvent = mesos.Event;
export type EventFailure = mesos.EventFailure;
export type EventMessage = mesos.EventMessage;
export type Filters = mesos.Filters;
export type FrameworkInfo = mesos.FrameworkInfo;
export type InverseOffer = mesos.InverseOffer;
export type Labels = mesos.Labels;
export type Offer = mesos.Offer;
export type OfferConstraints = mesos.OfferConstraints;
export type OfferFilters = mesos.OfferFilters;
export type Resource = mesos.Resource;
export type TaskInfo = mesos.TaskInfo;
export type TaskState = mesos.TaskState;
export type TaskStatus = mesos.TaskStatus;
export type Operation = mesos.OfferOperation;
export type OperationStatus = mesos.OperationStatus;
