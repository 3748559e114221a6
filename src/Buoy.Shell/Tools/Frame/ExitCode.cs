using Buoy.Scheduler.Model;

namespace Buoy.Shell.Tools.Frame;

/// <summary>The exit statuses of Pacemaker's tools, with their names and descriptions (crm_error(8)).</summary>
internal static class ExitCode
{
    public const int Ok = 0;
    public const int Error = 1;
    public const int Unimplemented = 3;
    public const int NoPrivilege = 4;
    public const int Usage = 64;
    public const int BadData = 65;
    public const int NoInput = 66;
    public const int Software = 70;
    public const int CannotCreate = 73;
    public const int Invalid = 78;
    public const int NotConnected = 102;
    public const int Old = 103;
    public const int NoSuch = 105;
    public const int Unsafe = 107;
    public const int Exists = 108;
    public const int Multiple = 109;
    public const int Expired = 110;
    public const int NotYet = 111;
    public const int Timeout = 124;

    /// <summary>Returns the description of an exit status.</summary>
    public static string Text(int code) =>
        PacemakerTexts.ExitStatuses.FirstOrDefault(e => e.Code == code).Text ?? "Unknown exit status";
}
