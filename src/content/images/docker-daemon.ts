/** Matches Docker's own tags for the daemon. Other tags that contain `dind` are often the names of branches. */
const DAEMON_TAG = /^(?:\d\d(?:\.\d+)*-)?dind(?:-rootless|-alpine[\d.]*)?$/;

/** Whether the image of a service is a Docker daemon, in any registry. Of `docker`, all but the `cli` tags are. */
export function isDockerDaemon(image: string): boolean {
  const [nameAndTag = ''] = image.slice(image.lastIndexOf('/') + 1).split('@');
  const [name = '', tag = ''] = nameAndTag.split(':');
  if (name === 'docker') return !tag.split('-').includes('cli');
  return name.split(/[-_.]/).includes('dind') || DAEMON_TAG.test(tag);
}
