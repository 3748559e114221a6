namespace Buoy.Integration.Tests.Bench;

/// <summary>The benchmark's listeners for nginx, tuned as a proxy: no log, kept connections, no files.</summary>
internal static class NginxConfig
{
    /// <summary>Debian's libnginx-mod-stream, for TCP.</summary>
    public const string StreamModule = "/usr/lib/nginx/modules/ngx_stream_module.so";

    /// <param name="certificate">Its file; null = no TLS.</param>
    public static string Text(string folder, int workers, int serverPort, string? certificate)
    {
        const string Pass = "location / { proxy_pass http://s; }";
        string tls = certificate is null ? "" : $$"""
            server {
              listen 127.0.0.1:{{BenchSide.TlsPort}} ssl http2 reuseport backlog=4096;
              ssl_certificate {{certificate}};
              ssl_certificate_key {{certificate}};
              ssl_protocols TLSv1.3;
              ssl_ecdh_curve X25519;
              ssl_conf_command Ciphersuites TLS_AES_128_GCM_SHA256;
              {{Pass}}
            }
            """;
        return $$"""
            load_module {{StreamModule}};
            daemon off;
            pid {{folder}}/nginx.pid;
            worker_processes {{workers}};
            worker_rlimit_nofile 16000;
            events { worker_connections 14000; }
            stream {
              server {
                listen 127.0.0.1:{{BenchSide.TcpPort}} reuseport backlog=4096;
                proxy_buffer_size 64k;
                proxy_pass 127.0.0.1:{{serverPort}};
              }
            }
            http {
              access_log off;
              keepalive_requests 1000000000;
              proxy_http_version 1.1;
              proxy_set_header Connection "";
              proxy_buffering off;
              proxy_buffer_size 64k;
              proxy_buffers 4 64k;
              upstream s { server 127.0.0.1:{{serverPort}}; keepalive 256; keepalive_requests 1000000000; }
              server { listen 127.0.0.1:{{BenchSide.HttpPort}} reuseport backlog=4096; {{Pass}} }
              {{tls}}
            }

            """;
    }
}
