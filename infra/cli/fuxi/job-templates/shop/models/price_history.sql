select id, name, price from shop.products
