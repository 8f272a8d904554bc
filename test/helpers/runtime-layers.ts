/** Builds layers of images from this host's programs. They move to another prefix, so that a test can tell them from the node's. */
import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

export const IMAGE_PREFIX = '/opt/image';

/** Runs a script that fills the prefix `$p`, and adds the shared libraries of all that it has copied. */
function layerOf(script: string): Buffer {
  const cwd = mkdtempSync(join(tmpdir(), 'feitian-test-layer-'));
  const whole = `p=.${IMAGE_PREFIX}; mkdir -p $p/bin $p/lib
${script}
ldd $p/bin/* $(find $p -name '*.so') 2> /dev/null | grep -oP '\\s\\K/\\S+' | sort -u | xargs cp -L --parents -t .
tar c .`;
  try {
    return execFileSync('sh', ['-ec', whole], { cwd, maxBuffer: 2 ** 30 });
  } finally {
    rmSync(cwd, { recursive: true });
  }
}

export const shellLayer = (): Buffer =>
  layerOf(`for name in sh env cat grep mkdir rm; do cp -L "$(command -v $name)" $p/bin; done
mkdir usr; ln -s ${IMAGE_PREFIX}/bin bin; ln -s ${IMAGE_PREFIX}/bin usr/bin`);

/** Debian's Python, with the wheel of pip where `ensurepip` has it elsewhere, and the libraries that wheels expect of a system. */
export const pythonLayer = (): Buffer =>
  layerOf(`name=$(basename "$(realpath /usr/bin/python3)"); cp -L /usr/bin/python3 $p/bin
tar c -C /usr/lib --exclude='config-*' --exclude=test --exclude=lib2to3 $name | tar x -C $p/lib
for each in rt.so.1 pthread.so.0 dl.so.2 util.so.1 gcc_s.so.1 stdc++.so.6; do cp -L --parents /lib/$(uname -m)-linux-gnu/lib$each .; done
mkdir -p $p/lib/$name/ensurepip/_bundled; cp /usr/share/python-wheels/pip-*.whl $p/lib/$name/ensurepip/_bundled`);

export const nodeLayer = (): Buffer =>
  layerOf(`cp -L '${process.execPath}' $p/bin/node; ln -s ../lib/npm/bin/npm-cli.js $p/bin/npm
cp -r "$(dirname "$(realpath "$(command -v npm)")")/.." $p/lib/npm`);
