// Derives facts about each change from the schedule and the receipts: whether it was allowed, and whether a surviving
// disk holds it.
//
// A *token* is a unique value that one edit writes, and a *void* change is a rejected one. Quoted limits and exceptions
// are those of the docs.

import { type Change, type Effect, type History, keyOf, type Loss, mayWrite, otherVerdicts, rolesOf } from './history'
import { kinds, type Traits } from './kinds'
import { mayBeRefused } from './room-rules'
import type { Role, Schedule } from './schedule'
import { hasEdge, homeOf, serversOf } from './schedule'
import { type Counts, deletion, isBad } from './tokens'

/** Returns when the author first learned that the server had accepted a change. */
const acceptedMsOf = ({ answers }: Change): number | undefined =>
  answers.find(({ kind, isProvisional }) => kind === 'ok' && !isProvisional)?.atMs

export class Facts {
  /** The results of `mayRestore`, which asks about all earlier changes of a row. */
  private readonly restorable = new Map<string, boolean>()

  constructor(
    private readonly schedule: Schedule,
    private readonly history: History,
  ) {}

  traitsOf(field: string): Traits {
    return kinds[this.schedule.fields.find(({ name }) => name === field)!.kind]!
  }

  /** Returns true if an insertion into a field names its neighbor. */
  isSequence(field: string): boolean {
    return /text|list|movable/i.test(this.schedule.fields.find(({ name }) => name === field)!.kind)
  }

  /** Returns the changes that add, remove or touch a token. */
  changesThat(verb: 'adds' | 'removes' | 'touches', field: string, token: string): Change[] {
    return this.history.changes.filter(({ effects }) =>
      effects.some(effect => effect.field === field && effect[verb].includes(token)),
    )
  }

  /** Returns the elements that a token has ever been inside, at any depth. */
  ancestorsOf(field: string, token: string): string[] {
    const found = new Set([token])
    for (const each of found) for (const parent of this.history.parents.get(keyOf(field, each)) ?? []) found.add(parent)
    return [...found].slice(1)
  }

  /** Returns the times at which the server may have lost the change or its verdict. */
  lossesOf({ atMs, answers }: Change): Loss[] {
    const savedMs = answers.find(({ level, kind }) => level === 'all' || kind === 'failed')?.atMs
    return this.history.losses.filter(loss => loss.atMs >= atMs && !(savedMs !== undefined && savedMs < loss.keptMs))
  }

  /** An undo may also write to fields where it changes no value. */
  private fieldsOf(change: Change): string[] {
    return [change, ...(change.reverts ?? [])].flatMap(({ effects, silentFields = [] }) => [
      ...effects.map(({ field }) => field),
      ...silentFields,
    ])
  }

  /** Returns true if a user has written to a row. */
  hasWrittenRow(user: string, field: string, key: string): boolean {
    return this.history.changes.some(change => change.instance.user === user && this.writesRow(change, field, key))
  }

  /** An undo may write to the rows of all changes that it may revert. */
  writesRow(change: Change, field: string, key: string): boolean {
    return [change, ...(change.reverts ?? [])].some(({ effects }) =>
      effects.some(effect => effect.field === field && effect.slot === key),
    )
  }

  /** Returns true if a read rule has hidden a row of the change from a user, between the change and `toMs`. */
  meetsHiddenRow(change: Change, user: string, toMs = Number.POSITIVE_INFINITY): boolean {
    if (mayBeRefused(this.history, this.schedule.fields, change, user, toMs)) return true
    return this.history.denials.some(
      ({ atMs, field, key, ...denial }) =>
        denial.user === user && change.atMs <= atMs && atMs <= toMs && this.writesRow(change, field, key),
    )
  }

  /**
   * The rule that a private row without `onConflict` is not both deleted and edited. Another store must have changed
   * the same row, one of the two changes must remove something, and the server must name this reason. While it has lost
   * changes of that map, a deleted row looks like a lost one, and it names the loss.
   */
  racesWithDeletion(change: Change, failedMs: number): boolean {
    const reasons = [...change.answers.map(({ reason }) => reason), ...(change.reasons ?? [])]
    const hasReason = (text: string): boolean => reasons.some(reason => reason.includes(text))
    const isNamedFor = (field: string): boolean =>
      hasReason('deleted and edited at the same time') ||
      (hasReason('that the server has lost') && this.isReportedIncomplete(field))
    const mayDelete = ({ effects, reverts }: Change): boolean =>
      reverts !== undefined || effects.some(({ removes, touches }) => removes.length > 0 || touches[0] === deletion)
    const isGuarded = (field: string): boolean =>
      !this.traitsOf(field).hasWholeRows && !this.schedule.fields.find(({ name }) => name === field)!.isPublic
    const sharesRow = ({ effects, reverts = [] }: Change): boolean =>
      effects.some(({ field, slot }) => isGuarded(field) && isNamedFor(field) && this.writesRow(change, field, slot)) ||
      reverts.some(sharesRow)
    return this.history.changes.some(
      other =>
        other.instance !== change.instance &&
        other.atMs <= failedMs &&
        [change, other].some(mayDelete) &&
        sharesRow(other),
    )
  }

  /** The exception that a client restores the rows of a map only from its outbox. */
  private mayRestore(change: Change, user: string): boolean {
    const key = `${change.number} ${user}`
    if (!this.restorable.has(key)) this.restorable.set(key, this.findRestorable(change, user))
    return this.restorable.get(key)!
  }

  private findRestorable(change: Change, user: string): boolean {
    if (!this.isAlwaysPermitted(change, user)) return false
    if (!this.fieldsOf(change).some(field => this.traitsOf(field).hasRows)) return true
    const isInOutbox = this.lossesOf(change).every(loss => loss.isCrash || loss.pending?.includes(change.operation))
    return (
      user === change.instance.user && isInOutbox && !this.meetsHiddenRow(change, user) && !this.editsLostRow(change)
    )
  }

  /** The exception "Pending edits of the lost content are rejected", also if another store restores it later. */
  editsLostRow(change: Change, failedMs = Number.POSITIVE_INFINITY): boolean {
    return this.history.changes.some(
      other =>
        other.number < change.number &&
        this.lossesOf(other).some(({ atMs }) => atMs <= failedMs) &&
        other.effects.some(({ field, slot }) => this.traitsOf(field).hasRows && this.writesRow(change, field, slot)) &&
        !this.isRestoredFor(other, change),
    )
  }

  /** Returns true if a lost change of a row must return in time for a later edit of that row. */
  private isRestoredFor(lost: Change, edit: Change): boolean {
    const { user } = lost.instance
    if (lost.instance === edit.instance) return this.mayRestore(lost, user)
    // The edit waits 30 s for the other author.
    const failedMs = edit.rejection?.atMs ?? edit.answers.find(({ kind }) => kind === 'failed')?.atMs ?? 0
    const isInTime = this.lossesOf(lost).every(({ atMs, isCrash }) => isCrash && failedMs < atMs + 30_000)
    return (
      serversOf(this.schedule.topology).length === 1 &&
      isInTime &&
      this.holdersOf(lost).includes(user) &&
      this.mayRestore(lost, user)
    )
  }

  /** A list does not cover a field that the server may lack. */
  private covers(role: Role, field: string): boolean {
    return mayWrite(role, field) && (field !== 'later' || role.write === undefined)
  }

  /** Returns true if the user could write all fields of the change, from then until `toMs`. */
  isAlwaysPermitted(change: Change, user = change.instance.user, toMs?: number): boolean {
    const fields = this.fieldsOf(change)
    return rolesOf(this.history, user, change.atMs, toMs).every(role => fields.every(field => this.covers(role, field)))
  }

  /** Returns true if no role since the change has let its author write the field. */
  isNeverPermitted({ instance, atMs }: Change, field: string): boolean {
    return !rolesOf(this.history, instance.user, atMs).some(role => mayWrite(role, field))
  }

  /** An edit keeps a row that another tab deletes meanwhile, and so returns the bad title of that row. */
  writesBadToken({ effects }: Change): boolean {
    return effects.some(({ field, adds, touches }) => {
      // So does a blind write under `onConflict`.
      const { keeps, hasRows, hasWholeRows } = this.traitsOf(field)
      return adds.some(isBad) || ((keeps || (hasRows && hasWholeRows)) && touches.some(isBad))
    })
  }

  /**
   * Returns the changes without which this one may be void: "edits whose creation is void", and what an undo reverts.
   */
  causesOf(change: Change): Change[] {
    const { creators, changes } = this.history
    const needed = change.effects.flatMap(({ field, touches, adds, removes, slot }) => {
      const { hasWholeRows, isBounded, reusesKeys } = this.traitsOf(field)
      // Any earlier write to the key may have created the row.
      if (reusesKeys && hasWholeRows)
        return changes.filter(
          other =>
            this.writesRow(other, field, slot) &&
            (other.instance.user === change.instance.user || hasEdge(this.schedule)),
        )
      const writes = (other: Change) => other.effects.some(effect => effect.field === field)
      // A server without the field cannot restore its initial content after a rejection.
      if (isBounded || (field === 'later' && /^initial/.test(this.schedule.fields.at(-1)!.kind)))
        return changes.filter(
          other => other.number < change.number && other.instance.user === change.instance.user && writes(other),
        )
      // Behind an edge, an undo can restore what another user's change had written before it was rejected.
      if (!hasWholeRows)
        return change.reverts && hasEdge(this.schedule)
          ? adds.flatMap(token => creators.get(keyOf(field, token)) ?? [])
          : []
      const tokens = [...touches, ...(change.reverts ? [...adds, ...removes] : [])]
      // For its author, a blind write creates the row.
      const blind = touches.flatMap(token => this.recreatorsOf(field, token))
      return tokens
        .flatMap(token => [token, ...this.ancestorsOf(field, token)])
        .flatMap(token => creators.get(keyOf(field, token)) ?? [])
        .concat(blind.filter(other => other.instance.user === change.instance.user))
    })
    // The undo of a write that repeats a value restores the earlier write of that value.
    const repeated = (change.reverts ?? []).flatMap(({ effects }) =>
      effects.flatMap(({ field, adds }) => adds.flatMap(token => creators.get(keyOf(field, token)) ?? [])),
    )
    // A change that had removed a rejected write cannot be undone, even if a concurrent write hides what the undo
    // restores.
    const hidden = (change.reverts ?? [])
      .flatMap(({ effects }) => effects)
      .flatMap(({ field, removes }) => removes.flatMap(token => creators.get(keyOf(field, token)) ?? []))
      .filter(({ instance }) => instance.user === change.instance.user || hasEdge(this.schedule))
    // The undo of such a write also restores the writes that had lost to that value.
    const losers = (change.reverts ?? []).flatMap(reverted =>
      reverted.effects
        .filter(
          ({ field, adds }) =>
            this.traitsOf(field).isLww && adds.some(token => creators.get(keyOf(field, token)) !== reverted),
        )
        .flatMap(({ field }) =>
          changes.filter(
            other => other.number < reverted.number && other.effects.some(effect => effect.field === field),
          ),
        )
        .filter(({ instance }) => instance.user === change.instance.user || hasEdge(this.schedule)),
    )
    // An edit keeps a row that was deleted concurrently. The next edit replaces its mark, and an undo would restore
    // that mark.
    const keepers = (change.reverts ?? []).flatMap(({ effects, number }) =>
      effects
        .flatMap(({ field, touches }) =>
          touches.flatMap(token => {
            const removers = this.changesThat('removes', field, token).filter(other => other.number < number)
            return removers.length === 0
              ? []
              : this.changesThat('touches', field, token).filter(other => !removers.includes(other))
          }),
        )
        .filter(
          other => other.number < number && (other.instance.user === change.instance.user || hasEdge(this.schedule)),
        ),
    )
    return [...needed, ...repeated, ...losers, ...hidden, ...keepers, ...(change.reverts ?? [])].filter(
      cause => cause.number < change.number,
    )
  }

  /** Returns the other changes that may have written to the row of a token, if its key is reused. */
  rivalsOf(field: string, token: string): Change[] {
    const creator = this.history.creators.get(keyOf(field, token))
    if (!this.traitsOf(field).reusesKeys || creator === undefined) return []
    const { slot } = creator.effects.find(effect => effect.field === field)!
    return this.history.changes.filter(other => other !== creator && this.writesRow(other, field, slot))
  }

  /** Returns the changes that may have created the row of a token again. Under `onConflict`, that revives it. */
  recreatorsOf(field: string, token: string): Change[] {
    const { hasRows, hasWholeRows, reusesKeys } = this.traitsOf(field)
    if (!hasRows || !hasWholeRows) return []
    if (reusesKeys) return this.rivalsOf(field, token)
    const [title = token] = this.ancestorsOf(field, token)
    const isBlind = ({ field: name, order, removes }: Effect) =>
      name === field && ![...order, ...removes].includes(title)
    return this.changesThat('touches', field, title).filter(({ effects }) => effects.some(isBlind))
  }

  /**
   * Returns true if an undo may have reverted the change while another store's removal or winning write was hiding the
   * token.
   */
  mayBeUndoneUnseen(change: Change, field: string, token: string): boolean {
    const slotOf = ({ effects }: Change) =>
      effects.find(effect => effect.field === field && effect.adds.length > 0)?.slot
    const rivals =
      this.traitsOf(field).isLww && slotOf(change) !== undefined
        ? this.history.changes.filter(other => slotOf(other) === slotOf(change))
        : []
    const winners = rivals.filter(({ effects }) =>
      this.history.undos.some(
        ({ changes, shown }) =>
          changes.includes(change) && effects.some(({ adds }) => adds.some(added => shown.get(field)?.get(added))),
      ),
    )
    // The removal of an item also hides what was written into it.
    const items = change.effects.flatMap(each =>
      each.field === field && each.adds.includes(token) ? each.touches : [],
    )
    const removers = [token, ...items].flatMap(each => this.changesThat('removes', field, each))
    return (
      [...removers, ...winners].some(({ instance }) => instance !== change.instance) &&
      this.history.undos.some(({ changes, shown }) => changes.includes(change) && !shown.get(field)?.get(token))
    )
  }

  /** Returns true if an undo may have reverted a removal while another store's later write was showing the token. */
  mayBeRestoredUnseen(remover: Change, field: string, token: string): boolean {
    const isRival = ({ instance, number }: Change): boolean => instance !== remover.instance && number > remover.number
    return (
      this.changesThat('adds', field, token).some(isRival) &&
      this.history.undos.some(({ changes, shown }) => changes.includes(remover) && shown.get(field)?.get(token))
    )
  }

  /**
   * The limit "A fast clock wins conflicts": the server has lowered the stamp of a restored value. Either that value is
   * the token, or it had only outranked the token, which another store wrote.
   */
  mayPickOtherWinner({ reverts, instance }: Change, field: string, token: string): boolean {
    const isFast = this.schedule.users.some(({ name, aheadMs }) => name === instance.user && aheadMs > 0)
    const isRepeated = this.changesThat('adds', field, token).length > 1
    const isOfOther = this.history.creators.get(keyOf(field, token))?.instance !== instance
    return isFast && (isRepeated || isOfOther) && reverts !== undefined && this.traitsOf(field).isLww === true
  }

  /** Returns the users whose devices kept the change to the end. */
  holdersOf(change: Change): string[] {
    const { instance, isSaved, shownBy } = change
    // After a loss, a store may have received only a part of the change.
    const lostMs = this.lossesOf(change)[0]?.atMs ?? Number.POSITIVE_INFINITY
    const holders = [...shownBy].filter(([{ survives }, atMs]) => survives && atMs <= lostMs).map(([{ user }]) => user)
    return [...holders, ...(isSaved || instance.survives ? [instance.user] : [])].filter(
      user => user !== 'server' && !this.hasErased(user, change),
    )
  }

  /**
   * Returns true if a sign-out has rightly deleted a user's copy of a change. An author answers for each crash of the
   * server, also after a sign-out, since that must wait until the server has saved the change.
   */
  private hasErased(user: string, change: Change): boolean {
    const isLiable = user === change.instance.user && this.lossesOf(change).every(({ isCrash }) => isCrash)
    return !isLiable && this.history.signOuts.some(each => each.user === user && change.atMs <= each.atMs)
  }

  /** Returns true if the server shows a token in the end, and no edit has ever hidden it. */
  isNeverHidden(change: Change, field: string, token: string, end: ReadonlyMap<string, Counts>): boolean {
    const { isLww, reusesKeys, overwrites } = this.traitsOf(field)
    if (isLww || reusesKeys || overwrites || end.get(field)?.get(token) !== 1) return false
    return (
      this.changesThat('adds', field, token).length === 1 &&
      [token, ...this.ancestorsOf(field, token)].every(each => !this.changesThat('removes', field, each)[0]) &&
      !this.history.undos.some(({ changes, shown }) => changes.includes(change) && !shown.get(field)?.get(token))
    )
  }

  /** Returns the tokens that a server of any version shows exactly if it has the change, unless a restore took that. */
  lastingTokensOf(change: Change, end: ReadonlyMap<string, Counts>): { field: string; token: string }[] {
    if (this.lossesOf(change).some(({ isCrash }) => !isCrash)) return []
    // A token inside an element needs that element, and may be a label of version 2.
    return change.effects
      .filter(({ field }) => field !== 'later')
      .flatMap(({ field, adds }) => adds.map(token => ({ field, token })))
      .filter(({ field, token }) => !this.ancestorsOf(field, token)[0] && this.isNeverHidden(change, field, token, end))
  }

  /** Returns true if the server must have the change in the end, unless it rejects it. */
  isDurable(change: Change): boolean {
    const holders = this.holdersOf(change)
    if (this.lossesOf(change).length > 0) return holders.some(user => this.mayRestore(change, user))
    return (
      holders.length > 0 ||
      change.instance.user === 'server' ||
      change.answers.some(({ isProvisional }) => !isProvisional)
    )
  }

  /** The limit "A field that nobody may restore stays missing, which can split a transaction". */
  mayBeMissing(change: Change): boolean {
    if (this.lossesOf(change).length === 0 || this.isDurable(change)) return false
    return this.schedule.users.some(({ name }) => !this.mayRestore(change, name))
  }

  /**
   * A client with a `read` list restores dots without knowing which hidden fields they wrote, so their receipts may be
   * `unknown`.
   */
  hasReadLists(): boolean {
    return this.schedule.hasRows || this.history.grants.some(({ role }) => role.read !== undefined)
  }

  /**
   * The exception "A restored server decides differently about a change": it had accepted another lost change to one of
   * these fields, and has now rejected that for lack of permission. A single server must have warned.
   */
  sharesDisputedField(change: Change): boolean {
    const sharesField = (other: Change): boolean =>
      this.fieldsOf(other).some(field => this.fieldsOf(change).includes(field))
    // A change that an edge or a client has rejected first reaches the server without its fields.
    const hasUnknownFields = ({ rejection }: Change): boolean =>
      this.history.statistics.has(otherVerdicts) &&
      (hasEdge(this.schedule) || /a change that was rejected|a rejected change/.test(rejection?.reason ?? ''))
    // If it now accepts what it had rejected, no field can be restored.
    const blocksRepair = (other: Change): boolean =>
      ((sharesField(other) || hasUnknownFields(other)) && this.isDisputed(other)) ||
      (this.isAcceptedOnSecondTry(other) && this.history.statistics.has(otherVerdicts)) ||
      (this.isRevivedByBackup(other) &&
        (this.history.statistics.has(otherVerdicts) || [...other.shownBy.keys()].some(({ isLast }) => isLast)))
    // Several servers refuse such a repair as a whole, and record no missing dots.
    const isReported = serversOf(this.schedule.topology).length > 1 || this.hasWarnedOfLoss()
    return (
      isReported &&
      this.lossesOf(change).length > 0 &&
      this.history.changes.some(other => other !== change && blocksRepair(other))
    )
  }

  /**
   * Returns true if a change was accepted, lost and rejected, and a backup without that void was then restored. The
   * accepted form returns from the backup, or from another user who has received it.
   */
  private isRevivedByBackup(change: Change): boolean {
    const failedMs = change.answers.find(({ kind }) => kind === 'failed')?.atMs ?? Number.NaN
    const { losses } = this.history
    const wasLostSince = (sinceMs: number): boolean => losses.some(({ atMs }) => sinceMs <= atMs && atMs <= failedMs)
    const isAtOtherUser = [...change.shownBy].some(
      ([{ user }, atMs]) => user !== change.instance.user && atMs <= failedMs && wasLostSince(change.atMs),
    )
    return losses.some(
      ({ atMs, keptMs }) =>
        atMs >= failedMs && ((keptMs >= change.atMs && wasLostSince(keptMs)) || (isAtOtherUser && keptMs <= failedMs)),
    )
  }

  /**
   * Returns true if a change was accepted only after the server lost its disk or restored a backup. The server had
   * rejected it before without its author's knowledge, or may have, because a rule forbids it alone.
   */
  private isAcceptedOnSecondTry(change: Change): boolean {
    const acceptedMs = acceptedMsOf(change)
    const { effects, voidedMs = Number.POSITIVE_INFINITY } = change
    const isForbidden = effects.some(({ adds }) => adds.some(isBad))
    return this.lossesOf(change).some(
      ({ atMs, isCrash }) =>
        !isCrash && acceptedMs !== undefined && atMs <= acceptedMs && (isForbidden || voidedMs <= atMs),
    )
  }

  /**
   * The limit "A restored change keeps its accepted form": the server had lost it, and a change to the token that it
   * has now rejected.
   */
  isRestoredOnOverturned(change: Change, field: string, token: string): boolean {
    const acceptedMs = acceptedMsOf(change)
    const earlier = (['adds', 'removes'] as const).flatMap(verb => this.changesThat(verb, field, token))
    return (
      this.lossesOf(change).some(({ atMs }) => acceptedMs !== undefined && acceptedMs <= atMs) &&
      earlier.some(other => other.number < change.number && this.isDisputed(other))
    )
  }

  /** Returns true if the server accepted a change, lost it, and then rejected it. */
  isDisputed(change: Change): boolean {
    // A tab that has crashed gets no answer, but another one reports the rejection.
    const failedMs =
      change.answers.find(({ kind }) => kind === 'failed')?.atMs ??
      (change.isReportedDropped ? undefined : change.rejection?.atMs)
    const isShown = [...change.shownBy.keys()].some(({ user }) => user !== change.instance.user)
    const wasAccepted = isShown || change.answers.some(({ kind, isProvisional }) => kind === 'ok' && !isProvisional)
    // A removal, or an add that another change repeats, leaves no token that shows its acceptance. It counts if the
    // server has warned of a loss and named a dispute, or if it was allowed until the loss and the warning names its
    // field.
    const wasAllowed = (untilMs: number): boolean =>
      change.effects.every(({ field, adds }) =>
        adds.every(token => this.changesThat('adds', field, token).length > 1),
      ) &&
      (this.history.statistics.has(otherVerdicts)
        ? this.hasWarnedOfLoss()
        : this.isAlwaysPermitted(change, change.instance.user, untilMs) &&
          this.fieldsOf(change).some(field => this.isReportedIncomplete(field)))
    return this.lossesOf(change).some(
      ({ atMs }) => failedMs !== undefined && atMs <= failedMs && (wasAccepted || wasAllowed(atMs)),
    )
  }

  /**
   * The limit that a relay server restores nothing of a lost change, after 30 s, if the user may restore only a part of
   * it.
   */
  isRepairRefused(lost: Change, user: string, untilMs: number): boolean {
    const { topology, hasRows } = this.schedule
    // An edge can also lose what its server has saved.
    const losses = hasRows && hasEdge(this.schedule) ? this.history.losses : this.lossesOf(lost)
    const hasWaited = losses.some(({ atMs }) => lost.atMs <= atMs && atMs + 30_000 <= untilMs)
    const isRestricted = rolesOf(this.history, user, lost.atMs, untilMs).some(({ read, write }) => read ?? write)
    // A server that is cut off from the other servers takes only complete repairs, which a client without some rows
    // cannot send.
    return hasWaited && (hasRows ? serversOf(topology).length > 1 : topology === 'relay' && isRestricted)
  }

  /** Returns true if a user has connections both to an edge and to its server, at any time. */
  mayBypassEdge(user: string): boolean {
    const { steps } = this.schedule
    const home = homeOf(this.schedule, user)
    const moves = steps.flatMap(step => (step.do === 'move' && step.by.startsWith(user) ? step.to : []))
    return hasEdge(this.schedule) && moves.some(server => server !== home)
  }

  hasWarnedOfLoss(): boolean {
    return this.history.warnings.some(text => text.includes('may lack changes'))
  }

  /** Returns true if a server has warned that a field may lack changes. */
  isReportedIncomplete(field: string): boolean {
    return this.isNamedInWarning(/\. ([^.]*) may lack changes/, field)
  }

  /** Returns true if a client has warned that the order of its insertions into a field can change. */
  isReportedMoved(field: string): boolean {
    return this.isNamedInWarning(/content stay in ([^.]*)\./, field)
  }

  /** @param pattern captures the list of fields in a warning. */
  private isNamedInWarning(pattern: RegExp, field: string): boolean {
    return this.history.warnings.some(text => pattern.exec(text)?.[1]?.split(', ').includes(field))
  }

  /**
   * A custom dot store without `isRegister` keeps entries in doubt (docs/write-a-type.md). An undo raises that doubt:
   * it empties the store, or restores several entries under one writer.
   */
  mayLookLikeLog(field: string): boolean {
    const isUndo = ({ reverts, effects }: Change): boolean => !!reverts && effects.some(each => each.field === field)
    return this.traitsOf(field).isUndeclared === true && this.history.changes.some(isUndo)
  }

  /** The exception "A user who may write nothing sends changes that were made under another replica name". */
  mayBeDropped({ instance, operation }: Change): boolean {
    // A drop ends the writer, so it also takes the changes that were made after the user had gained permissions.
    const writer = operation.slice(0, operation.lastIndexOf('/') + 1)
    const { atMs } = this.history.changes.find(other => other.operation.startsWith(writer))!
    const isReader = ({ write }: Role): boolean => write?.every(field => field === 'later') === true
    const { isNamed } = this.schedule.users.find(({ name }) => name === instance.user)!
    // A tab that waits for the storage adds a suffix to the name.
    return (!isNamed || operation.includes('~')) && rolesOf(this.history, instance.user, atMs).some(isReader)
  }

  /**
   * The limit "A backup can forget a void, and a tab may then resubmit that change successfully". The backup may also
   * hold it.
   */
  mayForgetVoid(change: Change): boolean {
    const hasTabs = this.schedule.users.some(({ name, tabs }) => name === change.instance.user && tabs > 1)
    const isForgotten = this.lossesOf(change).some(({ isCrash }) => !isCrash)
    return (
      isForgotten &&
      (this.isRevivedByBackup(change) ||
        hasTabs ||
        change.answers.some(({ kind, to }) => kind === 'failed' && !to.survives))
    )
  }
}
