namespace Buoy.Scheduler.Model;

/// <summary>The kinds of <see cref="ActionReason"/> by which the scheduler or its explanations decide.</summary>
internal enum ReasonKind { Other, DefinitionChange, NoQuorum, Required, Unrunnable, Colocation, Circle }

/// <summary>Why an action is planned or blocked.</summary>
/// <param name="Text">The words of the transition summary, which are Pacemaker's.</param>
/// <param name="Resource">The id of the other resource that is the cause, if there is one.</param>
/// <param name="Task">The task of that resource that is the cause.</param>
internal sealed record ActionReason(ReasonKind Kind, string Text, string? Resource = null, string? Task = null)
{
    public static readonly ActionReason DefinitionChange =
        new(ReasonKind.DefinitionChange, "resource definition change");

    public static readonly ActionReason NoQuorum = new(ReasonKind.NoQuorum, "no quorum");
    public static readonly ActionReason QuorumFreeze = new(ReasonKind.NoQuorum, "quorum freeze");
    public static readonly ActionReason Circle = new(ReasonKind.Circle, "a circle of orders");

    public static ActionReason Required(PlannedAction cause) => Of(ReasonKind.Required, "required", cause);

    public static ActionReason Unrunnable(PlannedAction cause) => Of(ReasonKind.Unrunnable, "unrunnable", cause);

    public static ActionReason Unmigrateable(PlannedAction cause) => Of(ReasonKind.Other, "unmigrateable", cause);

    public static ActionReason Colocation(string resource) =>
        new(ReasonKind.Colocation, $"colocation with {resource}", resource);

    private static ActionReason Of(ReasonKind kind, string word, PlannedAction cause) =>
        new(kind, $"{word} {cause.Name}", cause.Resource?.Id, cause.Task);
}
