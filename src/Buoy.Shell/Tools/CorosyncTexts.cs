namespace Buoy.Shell.Tools;

/// <summary>
/// The sentences that Buoy prints as Corosync's tools do. Those exit with 1 on any error, so a script can tell a
/// stopped daemon only by these. All other errors and the help are in Buoy's own words.
/// </summary>
internal static class CorosyncTexts
{
    public const string NoMap = "Failed to initialize the cmap API. Error CS_ERR_LIBRARY\n";
    public const string NoQuorum = "Cannot initialize CMAP service\n";
    public const string NoGroups = "Could not initialize corosync cpg API error 2\n";

    public static string NoConfiguration(string code) =>
        $"Could not initialize corosync configuration API error {code}\n";
}
