import js from '@eslint/js'
import typescript from 'typescript-eslint'

const globals = ['AbortController', 'AbortSignal', 'Buffer', 'TextDecoder', 'TextEncoder', 'URL',
  'WebSocket', 'clearTimeout', 'console', 'document', 'fetch', 'performance', 'process',
  'setImmediate', 'setTimeout', 'structuredClone']

export default [
  { ignores: ['**/dist/', '**/node_modules/'] },
  js.configs.recommended,
  { languageOptions: { globals: Object.fromEntries(globals.map((name) => [name, 'readonly'])) },
    rules: { eqeqeq: 'error', 'max-len': ['error', 100], 'prefer-const': 'error' } },
  { files: ['gateway/page/*.js'], rules: { 'no-undef': 'off' } }, // tsc knows the browser's names
  ...typescript.configs.recommended.map((config) => ({ ...config, files: ['**/*.{ts,mts}'] })),
  { files: ['**/*.{ts,mts}'],
    rules: { '@typescript-eslint/explicit-module-boundary-types': 'error' } },
]
