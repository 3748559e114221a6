namespace Buoy.Features.Migrate;

/// <summary>
/// Reads the effective election settings of a VRRP instance. keepalived 2.2 ignores some settings in the presence of
/// others.
/// </summary>
internal static class KeepalivedElection
{
    public const int OwnerPriority = 255;

    private const int DefaultPriority = 100;

    /// <summary>A "state MASTER" line wins over a "state BACKUP" line, whichever comes first.</summary>
    public static bool IsMaster(KeepalivedStatement instance) =>
        instance.Inner.Exists(static s => s is { Name: "state", Value: "MASTER" });

    public static int Priority(KeepalivedStatement instance) =>
        instance.Last("priority")?.Number(1, OwnerPriority) ?? (IsMaster(instance) ? OwnerPriority : DefaultPriority);

    public static bool Preempts(KeepalivedStatement instance) => instance.Last("preempt", "nopreempt")?.Name
        is not "nopreempt" || IsMaster(instance) || Priority(instance) == OwnerPriority;

    /// <summary>Returns the preempt_delay line, or null if there is none or keepalived ignores it.</summary>
    public static KeepalivedStatement? PreemptDelay(KeepalivedStatement file, KeepalivedStatement instance)
    {
        if (IsMaster(instance) || IsStrict(file, instance))
        {
            return null;
        }

        return instance.Last("preempt_delay");
    }

    private static bool IsStrict(KeepalivedStatement file, KeepalivedStatement instance)
    {
        if (instance.Last("strict_mode") is { } own)
        {
            return own.Value is not ("off" or "no" or "false");
        }

        return file.Find("global_defs")?.Find("vrrp_strict") is not null;
    }
}
