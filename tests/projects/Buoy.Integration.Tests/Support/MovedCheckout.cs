namespace Buoy.Integration.Tests;

/// <summary>The program and the example at another path, which only one command sees.</summary>
internal static class MovedCheckout
{
    private const string Script = """
        set -e
        exec 7<"$2" 8<"$3"
        mount -t tmpfs checkout "$1"
        cp /proc/self/fd/7 "$1/buoy"; cp -r /proc/self/fd/8/. "$1/seed"
        exec 7<&- 8<&-
        shift 3; exec "$@"
        """;

    /// <summary>Command prefix after which <paramref name="directory"/> has <c>buoy</c> and <c>seed</c>.</summary>
    public static string[] To(string directory) =>
    [
        "unshare", Environment.IsPrivilegedProcess ? "-m" : "-rm", "sh", "-c", Script, "sh", directory,
        LabCluster.Binary(), Path.Combine(SharedData.Repository, "examples", "seed"),
    ];
}
