// Checks a history against the tokens that the server shows in the end. A *token* is a unique value that one edit
// writes, and a *void* change is a rejected one.
//
// First it decides whether each change took effect: `yes`, `no`, or `open` where nothing proves either. Then each token
// must agree with the changes that added and removed it.

import { Facts } from './facts'
import { type Change, changeText, type Effect, type History, keyOf } from './history'
import { editsRejectedRow } from './row-rules'
import type { Schedule } from './schedule'
import { hasEdge } from './schedule'
import { type Counts, deletion, initialToken, isBad, isDigit } from './tokens'

type Fate = 'yes' | 'no' | 'open'

class Oracle {
  private readonly facts: Facts
  private readonly hasEdge: boolean
  private readonly fates = new Map<Change, Fate>()

  constructor(
    private readonly schedule: Schedule,
    private readonly history: History,
    private readonly end: ReadonlyMap<string, Counts>,
  ) {
    this.facts = new Facts(schedule, history)
    this.hasEdge = hasEdge(schedule)
  }

  judge(): void {
    const { changes } = this.history
    for (const change of changes) this.fates.set(change, this.fateOf(change))
    for (const change of changes) this.checkRejection(change)
    for (const [field, shown] of this.end) {
      const counts = this.withoutCarries(field, shown)
      const written = changes.flatMap(({ effects }) => effects.flatMap(each => (each.field === field ? each.adds : [])))
      for (const token of new Set([...counts.keys(), ...written])) this.checkToken(field, token, counts.get(token) ?? 0)
      if (this.facts.traitsOf(field).isOrdered) this.checkOrder(field, [...counts.keys()])
    }
  }

  /**
   * Each undo of a concurrent reset adds its amount again. A digit holds only two, so three read as -2 and a carry into
   * the next.
   */
  private withoutCarries(field: string, shown: Counts): Counts {
    const counts = new Map(shown)
    for (const [token, count] of shown) {
      if (!isDigit(token) || count >= 0 || this.mayCount(field, token, count)) continue
      const restorers = this.addersOf(field, token).filter(change => change.reverts && this.isPossible(change))
      if (new Set(restorers.map(({ instance }) => instance)).size < count + 5) continue
      const next = token.replace(/\d+/, digit => String(Number(digit) + 1))
      counts.set(token, count + 5).set(next, (counts.get(next) ?? 0) + 1)
    }
    return counts
  }

  /**
   * An insertion stays between its neighbors, also if the nearest one is rejected. Marks and restored elements are
   * left out.
   */
  private checkOrder(field: string, shown: readonly string[]): void {
    const { facts, history } = this
    const plain = shown.filter(
      token =>
        facts.changesThat('adds', field, token).length <= Number(token !== initialToken) &&
        !history.parents.has(keyOf(field, token)),
    )
    const writerOf = (token: string) => history.creators.get(keyOf(field, token))?.instance
    // The exception "A client has inserted next to content that the server refuses". The insertions of each store still
    // keep their order.
    const groups = facts.isReportedMoved(field)
      ? [...new Set(plain.map(writerOf))].map(instance =>
          plain.filter(token => (writerOf(token) ?? instance) === instance),
        )
      : [plain]
    for (const group of groups) if (!this.checkOrderOf(field, group)) return
  }

  /** Returns false if some tokens have another order than an author saw. */
  private checkOrderOf(field: string, plain: readonly string[]): boolean {
    const { history } = this
    for (const change of history.changes) {
      const seen =
        change.effects.find(effect => effect.field === field)?.order.filter(token => plain.includes(token)) ?? []
      const now = plain.filter(token => seen.includes(token))
      if (now.join() === seen.join()) continue
      history.find('misplaced', `${field} has ${now.join('')}, but ${changeText(change)} had ${seen.join('')}`)
      return false
    }
    return true
  }

  private readonly isSure = (change: Change): boolean => this.fates.get(change) === 'yes'
  private readonly isPossible = (change: Change): boolean => this.fates.get(change) !== 'no'

  /** Returns true if the server shows a token that only this change has written. */
  private isVisible({ effects }: Change): boolean {
    return effects.some(({ field, adds }) =>
      adds.some(token => {
        const isShown = token !== initialToken && (this.end.get(field)?.get(token) ?? 0) > 0
        return isShown && this.facts.changesThat('adds', field, token).length === 1
      }),
    )
  }

  private fateOf(change: Change): Fate {
    const { facts, history } = this
    const { answers } = change
    const text = changeText(change)
    const isVisible = this.isVisible(change)
    const failure = answers.find(({ kind }) => kind === 'failed')
    const losses = facts.lossesOf(change)
    // An answer of a server that then lost the change was true at its time.
    const success = answers.findLast(({ kind, isProvisional }) => kind === 'ok' && !isProvisional)
    const isConfirmed = success !== undefined && (losses.length === 0 || success.to.isLast)

    const mayBeMissing = facts.mayBeMissing(change) || facts.sharesDisputedField(change)
    if (mayBeMissing && !isConfirmed && !(failure && !success)) {
      history.count('limit: a lost change that nobody may restore')
      return 'open'
    }
    if (failure) {
      const isShownToOthers =
        losses.length === 0 &&
        !this.hasEdge &&
        [...change.shownBy.keys()].some(({ user }) => user !== change.instance.user)
      if (!isVisible && !isConfirmed && !isShownToOthers) return 'no'
      if (facts.mayForgetVoid(change)) history.count('limit: a backup forgot a void')
      else if (isConfirmed) history.find('false receipt', `${text} both failed and was accepted`)
      else history.find('ghost', `${text} failed, but ${isVisible ? 'is visible' : 'another user saw it'}`)
      return 'open'
    }
    if (change.isReportedDropped && facts.mayBeDropped(change)) {
      history.count('limit: refused without a verdict')
      return 'open'
    }
    const isDurable = facts.isDurable(change)
    // Without an edge, the first answer would have been final. A partial repair makes the receipts of all its changes
    // `unknown`.
    const mayBeUnknown =
      answers.length > 0 || facts.hasReadLists() || (!change.instance.survives && facts.hasWarnedOfLoss())
    const isAnswered =
      answers.some(({ isProvisional }) => !isProvisional) ||
      (change.isReportedLost && losses.length > 0 && mayBeUnknown)
    if (isDurable && !isAnswered && change.instance.user !== 'server')
      history.find('stalled', `the receipt of ${text} never resolves`)
    if (isVisible || isConfirmed || (isDurable && (success || change.instance.user === 'server'))) return 'yes'
    if (!isDurable) history.count('a change that no surviving disk holds')
    return 'open'
  }

  /** A rejection needs a reason, and must be reported to its author if that is still running. */
  private checkRejection(change: Change): void {
    const { facts, history } = this
    const { instance, answers, operation } = change
    const failure = answers.find(({ kind }) => kind === 'failed')
    if (failure === undefined) {
      if (this.isSure(change) && instance.rejections.includes(operation) && !facts.mayForgetVoid(change))
        history.find('false receipt', `onRejected named ${changeText(change)}, which took effect`)
      return
    }
    const calls = instance.rejections.filter(named => named === operation).length
    // Another tab reports the changes of one that does not run.
    const isReportedElsewhere = instance.hasSlept === true && change.rejection !== undefined
    const isReported = calls > 0 || instance.rejections.includes(undefined) || isReportedElsewhere
    if (failure.to === instance && !isReported)
      history.find('untold', `onRejected was not called for ${changeText(change)}`)
    if (calls > 1 && facts.lossesOf(change).length === 0)
      history.find('untold', `onRejected was called ${calls} times for ${changeText(change)}`)

    // Only the tab that submitted the change may know the reason. Behind an edge, not even that one may.
    const mayLackReason = this.hasEdge && history.statistics.has('row rules')
    const namesLoss = [failure.reason, change.rejection?.reason].some(
      reason =>
        reason?.includes('that the server has lost') || (mayLackReason && reason?.endsWith('rejected the change.')),
    )
    if (facts.writesBadToken(change)) history.count('rejected by a rule')
    else if (!facts.isAlwaysPermitted(change, instance.user, failure.atMs)) history.count('rejected by a permission')
    else if (facts.meetsHiddenRow(change, instance.user, failure.atMs)) history.count('rejected edit of a hidden row')
    else if (facts.racesWithDeletion(change, failure.atMs))
      history.count('rejected race with the deletion of a private row')
    else if (facts.causesOf(change).some(cause => !this.isSure(cause)))
      history.count(change.reverts ? 'rejected undo of a void change' : 'rejected edit of a void element')
    else if (editsRejectedRow(history, this.schedule.fields, change)) history.count('rejected edit of a void element')
    else if (this.editsDeleted(change)) history.count('rejected edit of a void element')
    else if (this.editsOutdatedCopy(change)) history.count('rejected edit of a void element')
    else if (this.editsRefused(change, failure.atMs)) history.count('rejected edit of provisional content')
    else if (this.editsDropped(change)) history.count('rejected edit of dropped content')
    else if (this.editsMissing(change)) history.count('rejected edit of lost content')
    else if (namesLoss && this.followsLostEdit(change, failure.atMs)) history.count('rejected edit of lost content')
    else if (facts.editsLostRow(change, failure.atMs)) history.count('rejected edit of a lost row')
    else if (this.followsOverturned(change, failure.atMs)) history.count('rejected edit of overturned content')
    else if (this.isNextToLost(change)) history.count('rejected insertion next to lost content')
    else history.find('collateral', `${changeText(change)} is allowed, but failed`)
  }

  /** Returns true if a change edits an element that only a void undo had restored, so that it stays deleted. */
  private editsDeleted({ effects, number }: Change): boolean {
    const { facts } = this
    return effects.some(({ field, touches }) =>
      touches.some(token => {
        const restorer = facts.changesThat('adds', field, token).findLast(each => each.number < number)
        const removers = facts.changesThat('removes', field, token).filter(each => each.number < number)
        return (
          restorer?.reverts &&
          !this.isPossible(restorer) &&
          removers.some(this.isPossible) &&
          !this.end.get(field)?.get(token)
        )
      }),
    )
  }

  /**
   * The exception "A change edits a list item whose deletion and restoring undo are both rejected", if another store
   * has edited it.
   */
  private editsOutdatedCopy({ effects, number, instance }: Change): boolean {
    const { facts } = this
    const isVoidUndo = (other: Change): boolean =>
      other.instance.user === instance.user && other.number < number && !!other.reverts && !this.isPossible(other)
    const isOfOtherStore = (other: Change): boolean => other.instance !== instance && this.isPossible(other)
    return effects.some(
      ({ field, touches }) =>
        facts.isSequence(field) &&
        facts.traitsOf(field).hasWholeRows &&
        touches.some(
          token =>
            facts.changesThat('adds', field, token).some(isVoidUndo) &&
            facts.changesThat('touches', field, token).some(isOfOtherStore),
        ),
    )
  }

  /**
   * The exception "A client of an edge server reaches the central one directly, and passes on another user's
   * provisional change". It covers edits of that change's content, and of what its writer added between it and the
   * edit.
   */
  private editsRefused({ effects, instance, atMs }: Change, failedMs: number): boolean {
    const { facts, history } = this
    const mayBeRefused = (other: Change | undefined): boolean =>
      other !== undefined &&
      other.instance.user !== instance.user &&
      !other.answers.some(answer => answer.level === 'all' && answer.atMs < atMs) &&
      (!this.isSure(other) || !facts.isAlwaysPermitted(other, instance.user, failedMs))
    // The client drops the later changes of that writer too.
    const followsRefused = (adder: Change): boolean =>
      adder.atMs <= atMs &&
      history.changes.some(
        other =>
          other.instance === adder.instance &&
          other.of === adder.of &&
          other.number < adder.number &&
          mayBeRefused(other),
      )
    return (
      facts.mayBypassEdge(instance.user) &&
      effects.some(({ field, removes, touches }) =>
        [...removes, ...touches].some(
          token =>
            mayBeRefused(history.creators.get(keyOf(field, token))) ||
            facts.changesThat('adds', field, token).some(followsRefused),
        ),
      )
    )
  }

  /**
   * The exception "A user who may write nothing sends changes that were made under another replica name", for edits of
   * their content.
   */
  private editsDropped({ effects, instance, atMs }: Change): boolean {
    const { facts, history } = this
    const mayBeDropped = (creator: Change | undefined): boolean =>
      creator?.instance.user === instance.user &&
      creator.instance !== instance &&
      facts.mayBeDropped(creator) &&
      !creator.answers.some(answer => answer.atMs < atMs)
    return effects.some(({ field, removes, touches }) =>
      [...removes, ...touches].some(token => mayBeDropped(history.creators.get(keyOf(field, token)))),
    )
  }

  /** The exception "Pending edits of the lost content are rejected", for content that no client has restored. */
  private editsMissing({ effects }: Change): boolean {
    const { facts, history } = this
    return effects.some(({ field, adds, removes, touches }) =>
      [...adds, ...removes, ...touches].some(token => {
        const creator = history.creators.get(keyOf(field, token))
        return !!creator && facts.sharesDisputedField(creator) && !this.end.get(field)?.get(token)
      }),
    )
  }

  /**
   * The same exception, for an edit that replaces a lost element or the mark of a lost edit, or inserts next to lost,
   * deleted text.
   */
  private followsLostEdit({ effects, number, instance }: Change, failedMs: number): boolean {
    const { facts, history } = this
    const lost = history.changes.filter(other => other.number < number && facts.lossesOf(other).length > 0)
    return effects.some(({ field, adds, removes, touches }) => {
      const isRelated = (other: Effect): boolean =>
        other.touches.some(token => touches.includes(token)) ||
        other.adds.some(token => adds.includes(token) || removes.includes(token)) ||
        (facts.isSequence(field) && other.adds.length > 0)
      // The server cannot name a field that no client has shown it. The receipt of the lost change then reports the
      // loss.
      const wasMissing = (other: Change): boolean =>
        (!this.isSure(other) && (facts.isReportedIncomplete(field) || other.isReportedLost === true)) ||
        facts.isRepairRefused(other, instance.user, failedMs)
      return lost.some(
        other => wasMissing(other) && other.effects.some(each => each.field === field && isRelated(each)),
      )
    })
  }

  /** The same exception, for an insertion whose neighbor stays lost. */
  private isNextToLost({ effects, number }: Change): boolean {
    const { facts, history } = this
    return effects.some(({ field, adds, order }) => {
      const neighbors = order.filter((_, at) => [order[at - 1], order[at + 1]].some(next => adds.includes(next!)))
      const isLost = (token: string): boolean => {
        const creator = history.creators.get(keyOf(field, token))
        if (!creator || this.end.get(field)?.get(token)) return false
        return facts.lossesOf(creator).length > 0 || (creator.number < number && this.isNextToLost(creator))
      }
      return facts.traitsOf(field).isOrdered && neighbors.some(token => !adds.includes(token) && isLost(token))
    })
  }

  /**
   * The exception "A restored server decides differently", for an edit of what the overturned change had written or
   * removed, or of its counter. The client then vetoes edits of other lost content too, so their reason names no loss.
   */
  private followsOverturned(change: Change, failedMs: number): boolean {
    const { facts, history } = this
    // The user's own change usually has an entry, and must then be rebased past.
    const wasConfirmed = (other: Change): boolean =>
      other.instance.user === change.instance.user ? facts.isDisputed(other) : facts.lossesOf(other).length > 0
    const overturned = history.changes.filter(
      other => other !== change && other.atMs < failedMs && !this.isPossible(other) && wasConfirmed(other),
    )
    const tokensOf = ({ adds, removes, touches }: Effect): string[] => [...adds, ...removes, ...touches]
    const isRelated = (ours: Effect, theirs: Effect): boolean =>
      ours.field === theirs.field &&
      tokensOf(ours).some(token =>
        tokensOf(theirs).some(other => other === token || (isDigit(token) && isDigit(other))),
      )
    const isEdited = (other: Change): boolean =>
      change.effects.some(ours => other.effects.some(theirs => isRelated(ours, theirs)))
    return overturned.some(isEdited) || (overturned.length > 0 && this.followsLostEdit(change, failedMs))
  }

  private checkToken(field: string, token: string, count: number): void {
    const { facts, history } = this
    const name = `${token} in ${field}`
    const creator = history.creators.get(keyOf(field, token))
    if (creator === undefined && token !== initialToken) history.find('ghost', `nobody wrote ${name}`)
    else if (count > 0 && isBad(token)) history.find('forbidden', `the server has ${name}`)
    else if (count > 0 && creator && this.addersOf(field, token).every(adder => facts.isNeverPermitted(adder, field)))
      history.find('forbidden', `the server has ${name}, which no author was permitted to write`)
    else if (count === 0) {
      const writer = this.sureWriterOf(field, token)
      if (writer === undefined || this.mayBeRemoved(field, token)) return
      if (this.isVisible(writer)) history.find('torn', `${name} is missing from ${changeText(writer)}`)
      else history.find('lost', `${name} is missing, although ${changeText(writer)} took effect`)
    } else if (count !== 1) {
      if (this.mayCount(field, token, count)) history.count('concurrent undo of a counter or copy')
      else history.find('doubled', `${name} counts ${count} times`)
    } else if (creator && !facts.changesThat('adds', field, token).some(each => this.mayHaveWritten(each, creator)))
      history.find('ghost', `${name} is visible, although ${changeText(creator)} had no effect`)
    else {
      const remover = facts.changesThat('removes', field, token).find(change => this.isFinal(field, token, change))
      const overwriter = remover ?? this.overwriterOf(field, token)
      if (overwriter && !facts.isRestoredOnOverturned(overwriter, field, token))
        history.find('revived', `${name} is visible, although ${changeText(overwriter)} removed it`)
    }
  }

  /** An undo restores no rejected content, unless another user had written it and the server had first accepted it. */
  private mayHaveWritten(change: Change, creator: Change): boolean {
    const wasConfirmed = change.instance.user !== creator.instance.user && this.facts.isDisputed(creator)
    return this.isPossible(change) && (!change.reverts || wasConfirmed)
  }

  /** An undo can restore what its author does not see: the fields of another schema version, or a write that lost. */
  private addersOf(field: string, token: string): Change[] {
    const { facts } = this
    const restorers = facts.traitsOf(field).isLww
      ? this.history.changes.filter(({ effects }) => effects.some(effect => effect.field === field))
      : facts.ancestorsOf(field, token).flatMap(parent => facts.changesThat('adds', field, parent))
    return [...facts.changesThat('adds', field, token), ...restorers.filter(({ reverts }) => reverts)]
  }

  /** The reset of a negative count raises a digit that another change has written. It writes nothing itself. */
  private isReset(change: Change, field: string, token: string): boolean {
    return !change.reverts && isDigit(token) && this.history.creators.get(keyOf(field, token)) !== change
  }

  private writersOf(field: string, token: string): Change[] {
    return this.facts.changesThat('adds', field, token).filter(change => !this.isReset(change, field, token))
  }

  /** Returns the last change that surely wrote the token. An undo counts only if the first write took effect too. */
  private sureWriterOf(field: string, token: string): Change | undefined {
    const creator = this.history.creators.get(keyOf(field, token))
    const isCreated = creator === undefined || this.isSure(creator)
    return this.writersOf(field, token).findLast(each => this.isSure(each) && (isCreated || !each.reverts))
  }

  private mayBeRemoved(field: string, token: string): boolean {
    const { facts, history } = this
    const isRemoved = (token: string): boolean => {
      const creator = history.creators.get(keyOf(field, token))
      const adders = facts.changesThat('adds', field, token).filter(this.isSure)
      // If the undo of a removal is void, the next removal does nothing, and neither does its undo.
      const isRestored = (remover: Change): boolean =>
        this.writersOf(field, token)
          .filter(adder => adder.instance === remover.instance && adder.number > remover.number)
          .some((adder, at) => this.isSure(adder) && (at === 0 || !adder.reverts)) &&
        (!creator || this.isSure(creator))
      // The server may accept forbidden changes that cancel each other, since it checks them as one.
      const isPermitted = (remover: Change): boolean =>
        !facts.isNeverPermitted(remover, field) || adders.every(adder => adder.instance.user === remover.instance.user)
      if (adders.some(adder => facts.mayBeUndoneUnseen(adder, field, token))) return true
      return facts
        .changesThat('removes', field, token)
        .some(change => this.isPossible(change) && isPermitted(change) && !isRestored(change))
    }
    const mayLack = (parent: string): boolean => {
      const creator = history.creators.get(keyOf(field, parent))
      return (creator && !this.isSure(creator)) || facts.changesThat('removes', field, parent).some(this.isPossible)
    }
    const deletes = ({ effects }: Change) => effects.some(each => each.field === field && each.touches[0] === deletion)
    // A deletion also removes the labels that an earlier version does not show.
    const mayHide = ({ instance }: Change) =>
      facts.traitsOf(field).hasWholeRows ||
      instance.version < history.creators.get(keyOf(field, token))!.instance.version
    const isRowDeleted = facts
      .rivalsOf(field, token)
      .some(each => this.isPossible(each) && (each.reverts || deletes(each)) && mayHide(each))
    return (
      isRowDeleted ||
      isRemoved(token) ||
      facts.ancestorsOf(field, token).some(mayLack) ||
      this.mayBeOverwritten(field, token)
    )
  }

  /**
   * A write also removes what its author would have seen without a void change, and in a last-writer-wins type what it
   * beats.
   */
  private mayBeOverwritten(field: string, token: string): boolean {
    const { isLww, overwrites } = this.facts.traitsOf(field)
    const writer = this.sureWriterOf(field, token)!
    const slot = writer.effects.find(effect => effect.field === field)!.slot
    // An edge shows pending changes to other users too. A reset leaves no token that would prove it.
    const isShownByEdge = (other: Change, change: Change): boolean =>
      this.hasEdge && (isDigit(token) || this.isReplacedBy(other, change, field))
    const isHiddenFrom = (change: Change): boolean =>
      this.facts
        .changesThat('removes', field, token)
        .filter(other => !this.isSure(other) && other.number < change.number)
        .some(other => other.instance.user === change.instance.user || isShownByEdge(other, change))
    return this.history.changes.some(change => {
      const effect = change.effects.find(effect => effect.field === field)
      if (change === writer || effect === undefined || !this.isPossible(change)) return false
      const isReset = effect.adds.some(each => this.isReset(change, field, each))
      if (!isLww) return isHiddenFrom(change) && (overwrites || isReset || effect.removes.length > 0)
      const isEarlier = change.instance === writer.instance && change.number < writer.number
      return !isEarlier && (effect.slot === slot || change.reverts !== undefined || writer.reverts !== undefined)
    })
  }

  /**
   * Returns true if `later` removes what `earlier` wrote to a field, or a void write that replaced that. The later
   * writes of the same store count too, because they arrive after it.
   */
  private isReplacedBy(earlier: Change, later: Change, field: string): boolean {
    const found = new Set([earlier])
    for (const change of found) {
      const replacing = this.history.changes
        .filter(
          ({ instance, number }) => instance === change.instance && change.number <= number && number < later.number,
        )
        .flatMap(({ effects }) => effects.flatMap(effect => (effect.field === field ? effect.adds : [])))
        .flatMap(token => this.facts.changesThat('removes', field, token))
        .filter(next => next.number > change.number)
      if (replacing.includes(later)) return true
      for (const next of replacing) if (!this.isSure(next)) found.add(next)
    }
    return false
  }

  /** Returns true if a removal took effect, and nothing can have restored or kept the token. */
  private isFinal(field: string, token: string, remover: Change): boolean {
    const { facts, history } = this
    const creator = history.creators.get(keyOf(field, token))
    const isSeen = (other: Change): boolean =>
      other === creator || other === remover || (other.instance === remover.instance && other.number < remover.number)
    const mayOutlast = (other: Change): boolean => this.isPossible(other) && !isSeen(other)
    if (!this.isSure(remover) || this.addersOf(field, token).some(mayOutlast)) return false
    if (facts.mayBeUndoneUnseen(remover, field, token) || facts.mayPickOtherWinner(remover, field, token)) return false
    if (facts.mayBeRestoredUnseen(remover, field, token) || this.undoesOnlyRepeat(field, token, remover)) return false
    const isUndoHere = (other: Change): boolean => !!other.reverts && other.effects.some(each => each.field === field)
    // The undo of a creation leaves a row whole if another store has created it too (docs/undo.md).
    const mayKeepRow = (other: Change) => mayOutlast(other) || !this.isSure(other) || remover.reverts?.includes(other)
    if (facts.recreatorsOf(field, token).some(mayKeepRow)) return false
    if (!facts.traitsOf(field).keeps) return true
    const family = [token, ...facts.ancestorsOf(field, token)]
    const isRelated = (touched: string): boolean =>
      [touched, ...facts.ancestorsOf(field, touched)].some(each => family.includes(each))
    const touches = (other: Change): boolean =>
      other.effects.some(each => each.field === field && each.touches.some(isRelated))
    return !history.changes.some(
      other =>
        (isUndoHere(other) || touches(other)) && (mayOutlast(other) || (other !== remover && !this.isSure(other))),
    )
  }

  /**
   * Returns true if an undo reverts a write that repeats another store's value, and a void change had replaced that
   * store's write.
   */
  private undoesOnlyRepeat(field: string, token: string, { reverts, number, instance }: Change): boolean {
    const { facts, history } = this
    const creator = history.creators.get(keyOf(field, token))
    if (!reverts || !creator || creator.instance === instance || !this.isPossible(creator)) return false
    return (
      facts.changesThat('adds', field, token).some(adder => adder.instance === instance && reverts.includes(adder)) &&
      facts.changesThat('removes', field, token).some(other => other.number < number && !this.isPossible(other))
    )
  }

  /** Returns a write that replaced the void write which had replaced the token. It must remove the token too. */
  private overwriterOf(field: string, token: string): Change | undefined {
    const { facts } = this
    if (!facts.traitsOf(field).overwrites || facts.mayLookLikeLog(field)) return undefined
    return facts
      .changesThat('removes', field, token)
      .filter(change => !this.isPossible(change) && !change.reverts)
      .flatMap(({ effects }) => effects.flatMap(effect => (effect.field === field ? effect.adds : [])))
      .flatMap(replacement => facts.changesThat('removes', field, replacement))
      .find(change => !change.reverts && this.isFinal(field, token, change))
  }

  /**
   * The limits of docs/undo.md: concurrent restores double, and an undo beside a removal can leave a negative count.
   */
  private mayCount(field: string, token: string, count: number): boolean {
    const { facts } = this
    const undos = (changes: Change[]): Change[] => changes.filter(change => change.reverts && this.isPossible(change))
    const removers = [token, ...facts.ancestorsOf(field, token)]
      .flatMap(each => facts.changesThat('removes', field, each))
      .filter(this.isPossible)
    if (count < 0) return isDigit(token) && new Set(removers).size > 1 && undos(removers).length > 0
    const restorers = new Set(undos(this.addersOf(field, token)))
    return restorers.size > 1 && new Set(removers.map(({ instance }) => instance)).size > 1
  }
}

export function checkHistory(schedule: Schedule, history: History, end: ReadonlyMap<string, Counts>): void {
  new Oracle(schedule, history, end).judge()
}
