namespace Buoy.Balancer.Expressions.Conditions;

/// <summary>ACLs that exist without being declared (manual 7.4).</summary>
internal static class PredefinedAcls
{
    private static readonly Dictionary<string, string> Table = new(StringComparer.Ordinal)
    {
        ["TRUE"] = "always_true",
        ["FALSE"] = "always_false",
        ["HTTP"] = "req.proto_http",
        ["HTTP_1.0"] = "req.ver 1.0",
        ["HTTP_1.1"] = "req.ver 1.1",
        ["HTTP_2.0"] = "req.ver 2.0",
        ["HTTP_3.0"] = "req.ver 3.0",
        ["HTTP_CONTENT"] = "req.hdr_val(content-length) gt 0",
        ["HTTP_URL_ABS"] = "url_reg ^[^/:]*://",
        ["HTTP_URL_SLASH"] = "url_beg /",
        ["HTTP_URL_STAR"] = "url *",
        ["LOCALHOST"] = "src 127.0.0.1/8 ::1",
        ["METH_CONNECT"] = "method CONNECT",
        ["METH_DELETE"] = "method DELETE",
        ["METH_GET"] = "method GET HEAD",
        ["METH_HEAD"] = "method HEAD",
        ["METH_OPTIONS"] = "method OPTIONS",
        ["METH_POST"] = "method POST",
        ["METH_PUT"] = "method PUT",
        ["METH_TRACE"] = "method TRACE",
        ["RDP_COOKIE"] = "req.rdp_cookie_cnt gt 0",
        ["REQ_CONTENT"] = "req.len gt 0",
        ["WAIT_END"] = "wait_end",
    };

    /// <summary>Returns the words of a predefined ACL's definition, or null if there is none of that name.</summary>
    public static string[]? Find(string name) => Table.TryGetValue(name, out string? text) ? text.Split(' ') : null;
}
