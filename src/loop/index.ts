export { hookRunner } from './hook'
export { OwnLoop } from './own-loop'
