import { IMAGE_SPACE, UPLOAD_SPACE } from '../../../src/content/content-name.ts';
import { LOCAL, setProject } from '../../src/builders.ts';
import { DAY, MB } from './company.ts';
import { type Content, fileOf } from './content.ts';
import type { Team } from './team.ts';

const BASE_BYTES = 200 * MB;
const IMAGE_TTL_MS = 7 * DAY;

/** A team's repository. A push sets the same names as the registry does. */
export class Images {
  readonly #team: Team;
  readonly #base: readonly Content[];
  /** The manifest and the layers of the newest image. */
  #newest: readonly Content[] = [];
  #hoardedBytes = 0;
  #doesExpire = false;
  #deletesReplaced = false;

  constructor(team: Team) {
    this.#team = team;
    const { project, baseLayers } = team.habits;
    this.#base = Array.from({ length: baseLayers }, (_, at) =>
      fileOf('images', `base ${project} ${at}`, BASE_BYTES / baseLayers),
    );
  }

  /** The tagged images that the team has chosen to keep for ever. */
  get hoardedBytes(): number {
    return this.#hoardedBytes;
  }

  /** Does what the refusal advises. The expiry has had a day to take effect when this resolves. */
  async letExpire(): Promise<void> {
    const { project, world } = this.#team;
    if (this.#doesExpire) return;
    this.#doesExpire = true;
    await world.member.run(LOCAL, [setProject(project, { imageTtlMs: IMAGE_TTL_MS })]);
    await world.sleep(DAY);
    this.#hoardedBytes = 0;
  }

  /** From now on, each push deletes the image that it has replaced. */
  deleteReplaced(): void {
    this.#deletesReplaced = true;
  }

  async push(commit: string): Promise<void> {
    const team = this.#team;
    const { imageBytes, tags } = team.habits;
    const layers = [...this.#base, fileOf('images', `layer ${commit}`, imageBytes)];
    const uploads = layers.map((layer) => team.nameFor(UPLOAD_SPACE, `app@${layer.name}`, layer, DAY));
    for (const layer of layers) await team.store(layer);
    await team.setNames(uploads);
    const manifest = fileOf('images', `manifest ${commit}`, 1000);
    await team.store(manifest);
    const whole = { parts: layers.map(({ name }) => name), bytes: BASE_BYTES + imageBytes + manifest.bytes };
    const names = [`app@${manifest.name}`, `app:${tags === 'one' ? 'main' : commit}`];
    await team.setNames(
      names.map((name) => ({ ...team.nameFor(IMAGE_SPACE, name, manifest, null), ...whole })),
      uploads,
    );
    const [replaced] = this.#newest;
    this.#newest = [manifest, ...layers];
    if (this.#deletesReplaced && replaced !== undefined)
      await team.propose({ kind: 'deleteManifest', project: team.project, path: 'app', digest: replaced.name });
    if (tags === 'hoarded' && !this.#doesExpire) this.#hoardedBytes += imageBytes;
    team.world.tally.add('images pushed');
  }

  /** An image that has a tag and does not expire must be complete. */
  pullNewest(): void {
    if (!this.#doesExpire) for (const blob of this.#newest) this.#team.need(blob);
  }
}
