using Buoy.Balancer.Expressions.Samples;

namespace Buoy.Balancer.Tests.RealProcess;

/// <summary>A valid use of each fetch and converter. Most follow from the signature.</summary>
internal static class DeployedSamples
{
    private const string Nonce = "YWJjZGVmZ2hpamts", Key = "MDEyMzQ1Njc4OWFiY2RlZg==";

    private static readonly Dictionary<string, string> Arguments = new()
    {
        ["acl"] = "TRUE", ["bin"] = "61", ["distcc_body"] = "ARGV", ["distcc_param"] = "ARGC", ["meth"] = "GET",
        ["var"] = "txn.a", ["aes_gcm_dec"] = $"128,{Nonce},{Key},{Key}", ["aes_gcm_enc"] = $"128,{Nonce},{Key},txn.a",
        ["add_item"] = "1,txn.a", ["digest"] = "sha256", ["hmac"] = "sha256,YQ==", ["json"] = "utf8",
        ["json_query"] = "$.a", ["jwt_verify"] = "HS256,secret", ["mqtt_field_value"] = "connect,username",
        ["rfc7239_field"] = "for", ["secure_memcmp"] = "txn.a", ["strcmp"] = "txn.a", ["set-var"] = "txn.a",
        ["unset-var"] = "txn.a", ["url_enc"] = "query", ["when"] = "error", ["ltime"] = "%c",
        ["be2dec"] = ".,1", ["be2hex"] = ":,1", ["le2dec"] = ".,1", ["path_reaches"] = "/a",
    };

    /// <summary>The sections that the arguments name.</summary>
    public static string Sections(int serverPort) => $"""
        userlist users
          user a insecure-password a
        backend b
          server s 127.0.0.1:{serverPort}
          stick-table type ip size 10 store gpc(2),gpt(2),gpc_rate(2,1s),conn_cnt,conn_cur,http_req_rate(1s)

        """;

    public static string Of(FetchEntry fetch) => Call(fetch.Name, fetch.Arguments);

    public static string Of(ConverterEntry converter)
    {
        string input = converter.Input switch
        {
            SampleType.Sint or SampleType.Bool => "int(1)",
            SampleType.Str or SampleType.Bin => "str(YQ.YQ.YQ)",
            _ => "src",
        };
        return $"{input},{Call(converter.Name, converter.Arguments)}";
    }

    private static string Call(string name, ArgumentSignature signature)
    {
        string usual = string.Join(',', signature.Types.Take(signature.Required).Select(Of));
        bool readsMap = name.StartsWith("map", StringComparison.Ordinal);
        string arguments = readsMap ? "DIR/map" : Arguments.GetValueOrDefault(name, usual);
        return arguments == "" ? name : $"{name}({arguments})";
    }

    private static string Of(ArgumentType type) => type switch
    {
        ArgumentType.Ipv4 => "192.0.2.1",
        ArgumentType.Ipv6 => "2001:db8::1",
        ArgumentType.Backend or ArgumentType.Table => "b",
        ArgumentType.Frontend => "ready",
        ArgumentType.Server => "b/s",
        ArgumentType.UserList => "users",
        _ => "1",
    };
}
