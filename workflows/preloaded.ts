/**
 * Modules that all workflows of a worker share. Temporal reloads every other module for each workflow, and building the Zod schemas would take ten
 * times longer than the rest of a workflow's start. Only modules without mutable state belong here.
 *
 * Temporal deep-freezes shared modules, but Zod's schemas add methods to themselves at first use. Temporal skips a module that is already frozen, so
 * this shallowly freezes the modules with schemas, which leaves the schemas mutable.
 */

import * as ace from '../services/ace/contract.ts';
import * as backup from '../services/backup/contract.ts';
import * as connections from '../services/connections/contract.ts';
import * as datasets from '../services/datasets/contract.ts';
import * as dayu from '../services/dayu/contract.ts';
import * as dayuNodesDocuments from '../services/dayu/core/nodes-documents.ts';
import * as dayuRollout from '../services/dayu/core/rollout.ts';
import * as dayuNodes from '../services/dayu/nodes-contract.ts';
import * as ecs from '../services/ecs/contract.ts';
import * as ecsWork from '../services/ecs/work-contract.ts';
import * as fuxiBackfill from '../services/fuxi/backfill-contract.ts';
import * as fuxiConnections from '../services/fuxi/connections-contract.ts';
import * as fuxi from '../services/fuxi/contract.ts';
import * as fuxiDocument from '../services/fuxi/core/document/document.ts';
import * as fuxiDocumentSchema from '../services/fuxi/core/document/document-schema.ts';
import * as fuxiModels from '../services/fuxi/core/document/models.ts';
import * as fuxiRunFields from '../services/fuxi/core/document/run-fields.ts';
import * as fuxiSortOptions from '../services/fuxi/core/document/sort-options.ts';
import * as fuxiTaskFields from '../services/fuxi/core/document/task-fields.ts';
import * as fuxiSourceApply from '../services/fuxi/core/sources/apply-request.ts';
import * as fuxiSourceMemo from '../services/fuxi/core/sources/describe-source.ts';
import * as fuxiSourceJob from '../services/fuxi/core/sources/job-request.ts';
import * as fuxiGroups from '../services/fuxi/groups-contract.ts';
import * as fuxiMaster from '../services/fuxi/master-contract.ts';
import * as fuxiProject from '../services/fuxi/project-contract.ts';
import * as fuxiRepository from '../services/fuxi/repository-contract.ts';
import * as fuxiRequest from '../services/fuxi/request-contract.ts';
import * as fuxiSource from '../services/fuxi/source-contract.ts';
import * as fuxiTry from '../services/fuxi/try-contract.ts';
import * as hosts from '../services/hosts/contract.ts';
import * as hostsUpgrade from '../services/hosts/upgrade-contract.ts';
import * as libraries from '../services/libraries/contract.ts';
import * as lineage from '../services/lineage/contract.ts';
import * as odpsQuery from '../services/odps/query-contract.ts';
import * as ossWork from '../services/oss/work-contract.ts';
import * as otsWork from '../services/ots/work-contract.ts';
import * as panguWork from '../services/pangu/work-contract.ts';
import * as rds from '../services/rds/contract.ts';
import * as rdsTransfer from '../services/rds/transfer-contract.ts';
import * as rdsWork from '../services/rds/work-contract.ts';
import * as repair from '../services/repair/contract.ts';
import * as repairQuestions from '../services/repair/question-contract.ts';
import * as steps from '../services/roles/steps-contract.ts';
import * as secrets from '../services/secrets/contract.ts';
import * as remedy from '../services/shennong/remedy-contract.ts';
import * as statuses from '../services/shennong/status-contract.ts';

for (const module of [
  ace,
  backup,
  connections,
  datasets,
  dayu,
  dayuNodes,
  dayuNodesDocuments,
  dayuRollout,
  ecs,
  ecsWork,
  fuxi,
  fuxiBackfill,
  fuxiConnections,
  fuxiDocument,
  fuxiDocumentSchema,
  fuxiGroups,
  fuxiMaster,
  fuxiModels,
  fuxiProject,
  fuxiRepository,
  fuxiRequest,
  fuxiSource,
  fuxiSourceApply,
  fuxiSourceJob,
  fuxiSourceMemo,
  fuxiRunFields,
  fuxiSortOptions,
  fuxiTaskFields,
  fuxiTry,
  hosts,
  hostsUpgrade,
  libraries,
  lineage,
  odpsQuery,
  ossWork,
  otsWork,
  panguWork,
  rds,
  rdsTransfer,
  rdsWork,
  remedy,
  repair,
  repairQuestions,
  secrets,
  statuses,
  steps,
])
  Object.freeze(module);
