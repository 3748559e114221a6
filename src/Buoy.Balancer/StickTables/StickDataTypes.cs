namespace Buoy.Balancer.StickTables;

/// <summary>Facts about <see cref="StickData"/>.</summary>
internal static class StickDataTypes
{
    /// <summary>
    /// The maximum number of elements in an array, so that one entry's update fits into a message to peers.
    /// </summary>
    public const int MaxArray = 100;

    private static readonly string[] Names =
    [
        "server_id", "gpt0", "gpc0", "gpc0_rate", "conn_cnt", "conn_rate", "conn_cur", "sess_cnt",
        "sess_rate", "http_req_cnt", "http_req_rate", "http_err_cnt", "http_err_rate", "bytes_in_cnt",
        "bytes_in_rate", "bytes_out_cnt", "bytes_out_rate", "gpc1", "gpc1_rate", "server_key",
        "http_fail_cnt", "http_fail_rate", "gpt", "gpc", "gpc_rate",
        "glitch_cnt", "glitch_rate",
    ];

    public static int Count => Names.Length;

    /// <summary>Its name in configurations and on the runtime API.</summary>
    public static string Name(this StickData data) => Names[(int)data];

    /// <summary>Returns the type of that name, or null if there is none.</summary>
    public static StickData? Find(string name)
    {
        int index = Array.IndexOf(Names, name);
        return index >= 0 ? (StickData)index : null;
    }

    /// <summary>Returns whether the type is a rate, which is measured over a period.</summary>
    public static bool IsRate(this StickData data) => data is StickData.GpcRate
        or StickData.Gpc0Rate or StickData.Gpc1Rate or StickData.ConnRate or StickData.SessRate or StickData.HttpReqRate
        or StickData.HttpErrRate or StickData.HttpFailRate or StickData.BytesInRate or StickData.BytesOutRate
        or StickData.GlitchRate;

    /// <summary>Returns whether the type is a general purpose tag, which is set and not counted.</summary>
    public static bool IsTag(this StickData data) => data is StickData.Gpt or StickData.Gpt0;

    public static bool IsArray(this StickData data) => data is StickData.Gpt or StickData.Gpc or StickData.GpcRate;

    /// <summary>Returns whether the type has 64 bits. The other numbers have 32.</summary>
    public static bool IsWide(this StickData data) => data is StickData.BytesInCnt or StickData.BytesOutCnt;

    /// <summary>
    /// Returns whether the type is the server's ID or key. These are stored in fields of their own, not among the
    /// entry's numbers.
    /// </summary>
    public static bool IsServer(this StickData data) => data is StickData.ServerId or StickData.ServerKey;
}
